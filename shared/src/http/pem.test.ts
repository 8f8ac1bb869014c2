import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { createSecureContext } from 'node:tls';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { decodePem, requireKeyPair } from './pem.ts';

const directory = await temporaryFolder();
after(() => directory[Symbol.asyncDispose]());
const authority = new CertificateAuthority(directory.path, 'authority');
const read = ({ certFile, keyFile }) => [certFile, keyFile].map((file) => decodePem(readFileSync(file)));
const [cert = '', key = ''] = read(authority.issue('ours'));
const [otherCert = ''] = read(authority.issue('other'));
const encrypted = createPrivateKey(key).export({
  type: 'pkcs8',
  format: 'pem',
  cipher: 'aes-256-cbc',
  passphrase: 'a',
});
const binary = decodePem(new X509Certificate(cert).raw);

test('says what is wrong with a certificate and its key', () => {
  const wrong = [
    [otherCert, key, /does not belong to the certificate/],
    [otherCert + cert, key, /must be the first one/],
    [cert, String(encrypted), /is encrypted; `openssl pkey/],
    [key, cert, /certificate file contains no certificate \(PEM\)$/],
    [binary, key, /contains no certificate \(PEM\); it is in binary form/],
    [cert, cert, /key file contains no private key \(PEM\)$/],
  ] as const;
  for (const [certFile, keyFile, reason] of wrong) assert.throws(() => requireKeyPair(certFile, keyFile), reason);
});

test('accepts files as editors save them', () => {
  const saved = [
    (text: string) => text,
    (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`,
    (text: string) => text.replace(/^/gm, '    '),
    (text: string) => `Subject: Bärbel\n${text}`,
  ];
  for (const save of saved) {
    const [savedCert = '', savedKey = ''] = [cert, key].map((text) => decodePem(Buffer.from(save(text))));
    requireKeyPair(savedCert, savedKey);
    createSecureContext({ cert: savedCert, key: savedKey });
  }
});
