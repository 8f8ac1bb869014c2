import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { openGatewayUrls } from './gateway-urls.ts';
import { openPlan, processChecker } from './planned-processes.ts';

const logger = createLogger({ name: 'test', level: 'silent' });

test('names the port at which a planned process does not respond', async () => {
  await using server = createServer((_request, response) => response.setHeader('connection', 'close').end('{}'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const [open, closed] = [server.address().port, await lastingPort()];
  const at = (port, publicPort) => ({
    role: 'gateway',
    host: '127.0.0.1',
    url: `http://127.0.0.1:${port}`,
    publicPort,
  });
  const plan = [at(open, open), at(closed), at(open, closed), at(closed, open), { role: 'bridge', host: 'a' }];
  const check = processChecker(() => plan, new ManualClock());
  const reports = await check();
  assert.deepEqual(
    reports.map(({ silentPort }) => silentPort),
    [undefined, closed, closed, closed, undefined],
  );
  assert.match(reports[1].trouble, /ECONNREFUSED/);
  assert.equal(await check(), reports, 'a second caller causes no requests');
});

test('the file names the gateways whose metrics are read, and must be valid', async () => {
  await using directory = await temporaryFolder();
  await using opened = new AsyncDisposableStack();
  const file = `${directory.path}/processes.json`;
  await writeFile(file, '[{"role": "cook"}]');
  await assert.rejects(openPlan(file, logger, opened), { code: 'CONFIG_INVALID' });
  await writeFile(
    file,
    JSON.stringify(['gateway', 'node'].map((role) => ({ role, host: 'a', url: `http://${role}` }))),
  );
  const urls = await openGatewayUrls(undefined, logger, opened, await openPlan(file, logger, opened));
  assert.deepEqual(urls(), ['http://gateway/metrics']);
});

test('a check that takes long is not started a second time', async () => {
  let nowMs = 0;
  const check = processChecker(() => [], { monotonicMs: () => nowMs });
  const first = check();
  nowMs = 5_000;
  assert.equal(check(), first);
  await first;
  assert.notEqual(check(), first);
});
