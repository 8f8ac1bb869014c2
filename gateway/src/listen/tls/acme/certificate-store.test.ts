import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { maxFileBytes } from '@grapevine/shared/files/watched-files.ts';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { CertificateStore, certificatesIn } from './certificate-store.ts';

/** A comment makes each certificate so large that the file has room for three. */
const comment = '#'.repeat(0.3 * maxFileBytes);

async function setUp(t, domains) {
  const directory = await temporaryFolder();
  t.after(() => directory[Symbol.asyncDispose]());
  const authority = new CertificateAuthority(directory.path, 'ca');
  const pemFor = (domain) => {
    const { keyFile, certFile } = authority.issue(domain, domain);
    return `${readFileSync(keyFile)}${readFileSync(certFile)}${comment}\n`;
  };
  const path = `${directory.path}/domains.pem`;
  const store = new CertificateStore(path, domains);
  const add = (domain) => store.add(certificatesIn(pemFor(domain))[0]);
  const stored = async () => {
    assert.ok((await stat(path)).size <= maxFileBytes);
    return certificatesIn(await readFile(path, 'utf8')).map(({ certificate }) => certificate.subject.slice(3));
  };
  return { path, store, pemFor, add, stored };
}

test('the oldest certificates of removed domains make room for a new one', async (t) => {
  const { store, add, stored } = await setUp(t, []);
  for (const domain of ['kept.test', 'a.test', 'b.test', 'c.test', 'd.test']) {
    store.domains = ['kept.test', domain];
    await store.writeTrialCopy(domain);
    await add(domain);
  }
  assert.deepEqual(await stored(), ['d.test', 'c.test', 'kept.test']);
});

test('a file that 0.7.0 has made too large is shortened when it is opened', async (t) => {
  const { path, store, pemFor, stored } = await setUp(t, ['kept.test']);
  await writeFile(path, ['c.test', 'b.test', 'a.test', 'kept.test'].map(pemFor).join(''));
  await store.open();
  assert.deepEqual(await stored(), ['c.test', 'b.test', 'kept.test']);
});

test('a file that is full of certificates in use allows renewals, but no order for a further domain', async (t) => {
  const domains = ['a.test', 'b.test', 'c.test'];
  const { store, add, stored } = await setUp(t, [...domains, 'further.test']);
  for (const domain of [...domains, 'a.test']) {
    await store.writeTrialCopy(domain);
    await add(domain);
  }
  await assert.rejects(store.writeTrialCopy('further.test'), /at most 1048576.*fewer domains/);
  await assert.rejects(add('further.test'), /at most 1048576.*fewer domains/);
  assert.deepEqual(await stored(), ['a.test', 'c.test', 'b.test']);
});
