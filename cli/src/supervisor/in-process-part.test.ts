import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { after, test } from 'node:test';
import { listen } from '@grapevine/shared/http/listen.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import type { StartedService } from '@grapevine/shared/run-service/run-service.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { InProcessPart } from './in-process-part.ts';
import type { PartEvent } from './part.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const { path: directory } = resources.use(await temporaryFolder());
const server = await listen(
  createServer((_request, response) => response.end()),
  { name: 'readiness', host: '127.0.0.1', port: 0, portFlag: '', drainMs: 0 },
);
resources.defer(() => server.stop());

function partOf(startService: () => Promise<StartedService>, stopDeadlineMs = 50) {
  const events: PartEvent[] = [];
  const name = 'node-1';
  const part = new InProcessPart({
    plan: {
      name,
      service: 'cluster-node',
      environment: {},
      ports: [],
      http: '',
      readiness: `http://127.0.0.1:${server.port}`,
    },
    environment: {},
    logFile: `${directory}/${name}.log`,
    stopDeadlineMs,
    clock: systemClock,
    fetch,
    onEvent: (event) => events.push(event),
    onSpawn: () => {},
    startService,
    configFile: undefined,
    ownPid: 7,
    inTurn: (launch) => launch(),
  });
  return { part, events };
}

test('a service that asks for a restart is stopped and started again', async () => {
  const restart = Promise.withResolvers<string>();
  const calls: string[] = [];
  const { part, events } = partOf(async () => {
    const number = calls.push('start');
    const parts = [{ name: 'log', stop: async () => void calls.push('stop') }];
    return { parts, ports: {}, ...(number === 1 ? { ended: restart.promise } : {}) };
  });
  await part.start();
  restart.resolve('the clock was set back');
  await until('the service runs again', () => events.length === 3);
  assert.deepEqual(events, [
    { type: 'ready', name: 'node-1', pid: 7, restarted: false },
    { type: 'exited', name: 'node-1', pid: 7, how: 'ended to be restarted', restartInMs: 200 },
    { type: 'ready', name: 'node-1', pid: 7, restarted: true },
  ]);
  await part.stop();
  assert.deepEqual(calls, ['start', 'stop', 'start', 'stop']);
  assert.equal(part.pid, undefined);
});

test('a restart that fails is tried again, after a longer time', async () => {
  let starts = 0;
  const { part, events } = partOf(async () => {
    if (++starts === 2) throw 'the port is taken';
    return { parts: [], ports: {}, ...(starts === 1 ? { ended: Promise.resolve('a new origin') } : {}) };
  });
  await part.start();
  await until('the service runs again', () => starts === 3 && part.listens);
  const exits = events.filter(({ type }) => type === 'exited').map(({ how, restartInMs }) => `${how} ${restartInMs}`);
  assert.deepEqual(exits, ['ended to be restarted 200', 'could not start: the port is taken 400']);
  await part.stop();
});

test('a stop waits for a service that is already stopping for its restart', async () => {
  const restart = Promise.withResolvers<string>();
  const stopping = Promise.withResolvers<void>();
  let hasStopped = false;
  const stop = async () => {
    stopping.resolve();
    await new Promise(setImmediate);
    hasStopped = true;
  };
  const { part } = partOf(async () => ({ parts: [{ name: 'log', stop }], ports: {}, ended: restart.promise }), 60_000);
  await part.start();
  restart.resolve('the clock was set back');
  await stopping.promise;
  await part.stop();
  assert.ok(hasStopped);
});

test('a service that does not stop in time does not hold up the others', async () => {
  const { part } = partOf(async () => ({ parts: [{ name: 'stuck', stop: () => new Promise(() => {}) }], ports: {} }));
  await part.start();
  await part.stop();
  assert.match(await readFile(`${directory}/node-1.log`, 'utf8'), /"msg":"did not stop in time"/);
});

test('the error of a service that cannot start is the error of the start', async () => {
  const { part } = partOf(() => Promise.reject(new Error('the disk is full')));
  await assert.rejects(part.start(), /^Error: the disk is full$/);
  await part.stop();
});
