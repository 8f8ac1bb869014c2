import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { test } from 'node:test';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { runCommand } from './commands/command.fixture.ts';

test('a certificate that is not trusted is named as the reason', async (t) => {
  await using directory = await temporaryFolder();
  const { certFile, keyFile } = new CertificateAuthority(directory.path, 'company').issue('gateway');
  const server = createServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${server.address().port}`;
  const { stderr } = await runCommand(['status', '--url', url, '--token', 'a']);
  assert.match(stderr, /certificate of the gateway at .* NODE_EXTRA_CA_CERTS/);
  assert.doesNotMatch(stderr, /grapevine up/);
});
