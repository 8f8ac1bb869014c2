import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { sendJson } from './commands/command.fixture.ts';

const entry = join(import.meta.dirname, '../../bin/grapevine.js');

test('trusts the authorities that the system trusts', async (t) => {
  await using directory = await temporaryFolder();
  const authority = new CertificateAuthority(directory.path, 'company');
  const { certFile, keyFile } = authority.issue('gateway');
  const published = { id: 'ab'.repeat(32), origin: 'cd'.repeat(16), seq: 7, heldBy: 1, token: 'AQAA' };
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) }, (request, response) => {
    request.resume();
    sendJson(response, 201, published);
  });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { NODE_USE_SYSTEM_CA: _given, ...inherited } = process.env;
  // OpenSSL's name for the system's file of authorities.
  const env = { ...inherited, SSL_CERT_FILE: authority.caFile };
  const url = `https://127.0.0.1:${server.address().port}`;
  const { stdout } = await promisify(execFile)(entry, ['publish', 'hello', 'Hi', '--url', url, '--token', 'a'], {
    env,
  });
  assert.equal(stdout, `${published.id}\n`);
});
