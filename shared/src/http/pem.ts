import { createPrivateKey, generateKeyPairSync, type KeyObject, X509Certificate } from 'node:crypto';
import { decodeText } from '../files/decode-text.ts';

const begin = /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----/g;
const whole = /-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]+-----END \1-----/g;

/**
 * Returns the text of a PEM file. Certificates are ASCII, but comments between them may use any encoding (RFC 7468
 * section 2). Lines that were copied from YAML can be indented, which OpenSSL does not accept.
 */
export function decodePem(bytes: Uint8Array): string {
  return textOf(bytes).replace(/^[\t ]+/gm, '');
}

function textOf(bytes: Uint8Array): string {
  try {
    return decodeText(bytes);
  } catch {
    return Buffer.from(bytes).toString('latin1');
  }
}

/**
 * Throws unless the first certificate in `cert` belongs to the private key in `key`. OpenSSL's own errors do not say
 * which of the files is wrong, or how.
 */
export function requireKeyPair(cert: string, key: string): void {
  const [own, ...others] = (cert.match(whole) ?? []).map((text) => new X509Certificate(text));
  if (own === undefined) throw new Error(`the certificate file contains no certificate (PEM)${hintFor(cert)}`);
  const privateKey = readPrivateKey(key);
  if (own.checkPrivateKey(privateKey)) return;
  const isInOtherOrder = others.some((other) => other.checkPrivateKey(privateKey));
  throw new Error(
    isInOtherOrder
      ? 'the certificate of the private key must be the first one in its file'
      : 'the private key does not belong to the certificate',
  );
}

function readPrivateKey(key: string): KeyObject {
  try {
    return createPrivateKey(key);
  } catch (error) {
    if (/BEGIN ENCRYPTED PRIVATE KEY|^Proc-Type: .*ENCRYPTED/m.test(key)) {
      throw new Error('the private key is encrypted; `openssl pkey -in FILE -out NEW` decrypts it', { cause: error });
    }
    throw new Error(`the key file contains no private key (PEM)${hintFor(key)}`, { cause: error });
  }
}

/** Binary files begin with an ASN.1 sequence. */
function hintFor(text: string): string {
  return text.startsWith('0') ? '; it is in binary form (DER or PKCS #12), which `openssl` converts' : '';
}

/**
 * Throws unless `pem` contains at least one certificate and all its certificates are complete. With an empty text, Node
 * would trust every public certificate authority.
 */
export function requireCertificates(pem: string): void {
  const certificates = pem.match(whole) ?? [];
  if (certificates.length === 0) throw new Error('the file of authorities contains no certificate (PEM)');
  if (certificates.length !== pem.match(begin)?.length)
    throw new Error('a certificate in the file of authorities is incomplete');
  for (const certificate of certificates) new X509Certificate(certificate);
}

/** Returns a new key on the curve P-256, which every authority accepts. */
export function newPrivateKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return String(privateKey.export({ type: 'pkcs8', format: 'pem' }));
}
