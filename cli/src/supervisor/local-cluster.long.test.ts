import assert from 'node:assert/strict';
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { afterEach, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { freeBasePort } from '@grapevine/test/fixtures/free-base-port.ts';
import { isAlive } from '@grapevine/test/fixtures/is-alive.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { decodeJwt } from 'jose';
import { type ClusterFile, readClusterFile } from '../files/cluster-file.ts';
import { childProcesses } from './child.ts';
import { type ClusterObserver, type LocalClusterOptions, runLocalCluster } from './local-cluster.ts';
import type { PartEvent } from './part.ts';

const standIn = fileURLToPath(import.meta.resolve('@grapevine/test/fixtures/servers/stand-in-service.ts'));

const stops = new Set<AbortController>();
// A cluster that still runs after a failed assertion would keep this file from ending.
afterEach(() => {
  for (const stop of stops) stop.abort();
  stops.clear();
});

/** Starts a cluster of fake services in real processes. */
async function start(
  dataDir: string,
  environment: Record<string, string> = {},
  { program = process.execPath, startIdleMs = 60_000, configFile = undefined, ...others } = {},
) {
  const ready = Promise.withResolvers<ClusterFile>();
  const events: PartEvent[] = [];
  const observer: ClusterObserver = {
    ready: ready.resolve,
    event: (event) => events.push(event),
    slowStart: () => {},
    waitingForPredecessor: () => {},
    stopping: () => {},
    stopped: () => {},
  };
  const stop = new AbortController();
  stops.add(stop);
  const { pid, ppid, execPath, argv, env, kill, cwd, chdir, on, off } = process;
  const options: LocalClusterOptions = {
    nodes: 2,
    basePort: await freeBasePort(2),
    dataDir,
    config: loadConfig({ environment: {} }),
    configFile,
    createPart: childProcesses((service) => [program, standIn, service]),
    stopDeadlineMs: 1_000,
    startIdleMs,
    environment: { ...env, ...environment },
    host: { pid, ppid, execPath, argv, env, kill, cwd, chdir, on, off },
    ...others,
  };
  const ended = runLocalCluster(options, observer, stop.signal);
  ended.catch(ready.reject);
  // A test awaits only one of the two promises; the other must not be an unhandled rejection.
  ready.promise.catch(() => {});
  return { ready: ready.promise, events, ended, options, stop: () => stop.abort() };
}

test('starts all processes, writes cluster.json, restarts a killed process, and stops in order', async () => {
  await using directory = await temporaryFolder();
  const journal = `${directory.path}/journal`;
  const cluster = await start(directory.path, { STAND_IN_JOURNAL: journal });
  const started = await cluster.ready;
  assert.deepEqual(
    started.processes.map(({ name }) => name),
    ['node-1', 'node-2', 'bff-web', 'bff-mobile', 'bff-service', 'gateway'],
  );
  assert.deepEqual(await readClusterFile(directory.path), started);
  assert.equal((await stat(`${directory.path}/cluster.json`)).mode & 0o777, 0o600);
  assert.equal(started.console, `${started.gateway}/console/#token=${started.tokens.operator}`);

  const victim = started.processes[1];
  assert.ok(victim);
  // Users may delete the logs; the cluster must keep working.
  await rm(`${directory.path}/logs`, { recursive: true });
  process.kill(victim.pid, 'SIGKILL');
  const again = await until('node-2 is ready again', () => cluster.events.find(({ type }) => type === 'ready'));
  assert.deepEqual(cluster.events[0], {
    type: 'exited',
    name: 'node-2',
    pid: victim.pid,
    how: 'was killed by SIGKILL',
    restartInMs: 200,
  });
  await until('cluster.json has the new process', async () => {
    const processes = (await readClusterFile(directory.path))?.processes ?? [];
    return processes.some(({ name, pid }) => name === 'node-2' && pid === again.pid);
  });

  cluster.stop();
  await cluster.ended;
  const order = (await readFile(journal, 'utf8')).trim().split('\n');
  assert.equal(order[0], 'gateway SIGTERM');
  assert.deepEqual(order.slice(1, 4).sort(), ['bff-mobile SIGTERM', 'bff-service SIGTERM', 'bff-web SIGTERM']);
  assert.deepEqual(order.slice(4).sort(), ['node-1 SIGTERM', 'node-2 SIGTERM']);
  assert.equal(await readClusterFile(directory.path), undefined);
});

test('the first route in the file starts the bridge, which stops before the gateway', async () => {
  await using directory = await temporaryFolder();
  const [configFile, journal] = [`${directory.path}/grapevine.yaml`, `${directory.path}/journal`];
  await writeFile(configFile, '{}');
  const cluster = await start(directory.path, { STAND_IN_JOURNAL: journal }, { configFile });
  await cluster.ready;
  await writeFile(configFile, 'bridge: {routes: {copy: {direction: out, topics: [a], to: {topic: b}}}}');
  await until('cluster.json has the bridge', async () => {
    return (await readClusterFile(directory.path))?.processes.some(({ name }) => name === 'bridge');
  });
  cluster.stop();
  await cluster.ended;
  assert.match(await readFile(journal, 'utf8'), /^bridge SIGTERM\ngateway SIGTERM\n/);
});

test('the tokens in cluster.json stay valid for as long as the cluster runs', async () => {
  await using directory = await temporaryFolder();
  const clock = new ManualClock(Date.now());
  const cluster = await start(directory.path, {}, { clock });
  await cluster.ready;
  for (let round = 0; round < 2; round++) {
    clock.advance(31 * 86_400_000);
    const isValid = (token: string) => decodeJwt(token).exp * 1_000 > clock.wallMs();
    await until('they are renewed', async () =>
      Object.values((await readClusterFile(directory.path)).tokens).every(isValid),
    );
  }
  cluster.stop();
  await cluster.ended;
  assert.equal(await readClusterFile(directory.path), undefined);
});

test('the gateway gets the time to stop that its drainMs needs', async () => {
  await using directory = await temporaryFolder();
  const deadlines = new Map<string, number>();
  const createPart = ({ plan, stopDeadlineMs }) => {
    deadlines.set(plan.name, stopDeadlineMs);
    return { plan, start: async () => {}, stop: async () => {} };
  };
  const config = loadConfig({ environment: { GRAPEVINE_GATEWAY__DRAIN_MS: '30000' } });
  const cluster = await start(directory.path, {}, { createPart, config });
  await cluster.ready;
  cluster.stop();
  await cluster.ended;
  assert.deepEqual([deadlines.get('gateway'), deadlines.get('node-1')], [35_000, 1_000]);
});

test('a second cluster cannot use the data directory of a running one', async () => {
  await using directory = await temporaryFolder();
  const first = await start(directory.path);
  await first.ready;
  const second = await start(directory.path);
  await assert.rejects(second.ended, { code: 'DATA_DIR_IN_USE' });
  first.stop();
  await first.ended;
});

test('a process that cannot start ends the start with its error message, and all others are stopped', async () => {
  await using directory = await temporaryFolder();
  const journal = `${directory.path}/journal`;
  const cluster = await start(directory.path, { STAND_IN_FAULT: 'bff-web:exit', STAND_IN_JOURNAL: journal });
  await assert.rejects(
    cluster.ended,
    /^CommandError: bff-web ended with code 1: bff-web: the disk is made of cheese \(log: .*bff-web\.log\)$/,
  );
  const again = await start(directory.path);
  await again.ready;
  again.stop();
  await again.ended;
});

test('a process that asks for a restart gets one, even before it was ready', async () => {
  await using directory = await temporaryFolder();
  const lives = `${directory.path}/lives`;
  const cluster = await start(directory.path, { STAND_IN_FAULT: 'cluster-node:anew', STAND_IN_LIVES: lives });
  const { processes } = await cluster.ready;
  const inSecondLife = await Promise.all(['node-1', 'node-2'].map((name) => readFile(`${lives}-${name}`, 'utf8')));
  assert.deepEqual([processes.length, inSecondLife], [6, ['', '']]);
  cluster.stop();
  await cluster.ended;
});

test('a missing program ends the start', async () => {
  await using directory = await temporaryFolder();
  const cluster = await start(directory.path, {}, { program: '/nowhere/node' });
  await assert.rejects(cluster.ended, /node-1 cannot be started: spawn \/nowhere\/node ENOENT/);
});

test('a process that hangs ends the start, and the error gives its name and reason', async () => {
  await using directory = await temporaryFolder();
  const cluster = await start(directory.path, { STAND_IN_FAULT: 'bff-mobile:unready' }, { startIdleMs: 3_000 });
  await assert.rejects(
    cluster.ended,
    /stopped making progress\. Not ready: bff-mobile: http:\S+ returns 503: \{\} \(logs: .*logs\)$/,
  );
});

test('a process that ignores SIGTERM is killed after the deadline', async () => {
  await using directory = await temporaryFolder();
  const cluster = await start(directory.path, { STAND_IN_FAULT: 'bff-mobile:stubborn' });
  const { processes } = await cluster.ready;
  cluster.stop();
  await cluster.ended;
  assert.deepEqual(
    processes.filter(({ pid }) => isAlive(pid)),
    [],
  );
});

test('a stop during the start stops all started processes', async () => {
  await using directory = await temporaryFolder();
  const cluster = await start(directory.path);
  cluster.stop();
  await cluster.ended;
  assert.equal(await readClusterFile(directory.path), undefined);
});

test('the tokens of a later start are valid for the same keys', async () => {
  await using directory = await temporaryFolder();
  const keys: string[] = [];
  for (let round = 0; round < 2; round++) {
    const cluster = await start(directory.path);
    const { processes } = await cluster.ready;
    keys.push(await readFile(`${directory.path}/secrets/jwks.json`, 'utf8'));
    cluster.stop();
    await cluster.ended;
    assert.deepEqual(
      processes.filter(({ pid }) => isAlive(pid)),
      [],
    );
  }
  assert.equal(keys[0], keys[1]);
});
