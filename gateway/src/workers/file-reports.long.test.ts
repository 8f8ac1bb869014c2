import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { filesHeader } from '@grapevine/shared/contracts/cluster/health-headers.ts';
import { fingerprintsOfFile } from '@grapevine/shared/files/fingerprint.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { readyPorts, startWorkers } from '@grapevine/test/gateway/support/gateway-process.ts';

const patientMs = 60_000;

test('a gateway reports a file that only its workers read, and that they reject it', async () => {
  await using directory = await temporaryFolder();
  await using running = new AsyncDisposableStack();
  const path = `${directory.path}/edge.key`;
  const passphrase = 'a passphrase of more than thirty-two characters';
  await writeFile(path, passphrase);
  const gateway = await startWorkers(2, { GRAPEVINE_SECRETS__EDGE_KEY_FILE: path });
  running.defer(async () => {
    gateway.child.kill('SIGTERM');
    await gateway.exit;
  });
  const { admin } = await readyPorts(gateway);
  const get = (target) => fetch(`http://127.0.0.1:${admin}${target}`, { headers: { [filesHeader]: '1' } });
  const report = async () => (await (await get('/healthz')).json()).report;

  const { files, rejected } = await until('the workers report', report, patientMs);
  assert.deepEqual(rejected, []);
  assert.deepEqual(files.find((one) => one.path === path).fingerprints, await fingerprintsOfFile(passphrase));

  await writeFile(path, 'too short');
  const found = await until('they reject the file', async () => (await report()).rejected[0], patientMs);
  assert.deepEqual(found, { path, flaw: 'invalid' });
  const isCounted = async () => /^grapevine_files_rejected\{.*\} 1$/m.test(await (await get('/metrics')).text());
  await until('the metric counts it once', isCounted, patientMs);
});
