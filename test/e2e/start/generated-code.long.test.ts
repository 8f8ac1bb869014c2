/** No process of Grapevine can turn text into code, however it was started. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { checkoutProgram } from '../../../bin/package/checkout-programs.ts';
import { programEntries } from '../../../bin/package/program-entries.ts';
import { startGrapevine } from '../../../bin/package/testing.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { startCluster, stopCluster } from '../cluster.ts';

const flag = '--disallow-code-generation-from-strings';

/** Tries to generate code when a process ends, which a process that replaces itself does not. */
const probe = `process.on('exit', () => { try { eval('1'); } catch (error) { console.log(error.name); } });`;

function endsWithoutEval(program: string): void {
  const env = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(probe).replaceAll("'", '%27')}` };
  const { stdout, stderr } = spawnSync(process.execPath, [program, '--config', '/absent'], { env, encoding: 'utf8' });
  assert.match(stdout, /^EvalError$/m, stderr);
  assert.doesNotMatch(stderr, /Code generation/);
}

for (const name of Object.keys(programEntries)) {
  test(`${name} forbids generated code even if it is started without the flag`, () =>
    endsWithoutEval(checkoutProgram(name)));
}

test('so does a node that starts from its sources', () => endsWithoutEval(programEntries['cluster-node/src/main']));

/** The programs of a process and of all below it. Fails unless the system shows that each was started with the flag. */
function programsFrom(pid: number | string): string[] {
  const [args, variables] = ['cmdline', 'environ'].map((file) =>
    readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0'),
  );
  const options = variables.find((variable) => variable.startsWith('NODE_OPTIONS='))?.split(/[= ]/) ?? [];
  assert.ok([...args, ...options].includes(flag), `${args.join(' ')} lacks the flag`);
  const program = args.find((arg) => /\.[jt]s$/.test(arg)).replace(/\.[jt]s$/, '');
  return [/[^/]+\/src\/.*/.exec(program)?.[0] ?? basename(program), ...childrenOf(pid).flatMap(programsFrom)];
}

function childrenOf(pid: number | string): string[] {
  const lists = readdirSync(`/proc/${pid}/task`).map((id) => readFileSync(`/proc/${pid}/task/${id}/children`, 'utf8'));
  return lists.join(' ').match(/\d+/g) ?? [];
}

test("`up` passes the flag on to its services, the gateway's workers and the evaluator of expressions", async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const copy = { direction: 'out', topics: ['a'], to: { topic: 'b' }, start: 'all', jsonata: { body: '$' } };
  const environment = { GRAPEVINE_GATEWAY__WORKERS: '2', GRAPEVINE_BRIDGE__ROUTES: JSON.stringify({ copy }) };
  const cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, environment }), stopCluster);
  const client = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) =>
    one.close(),
  );
  await client.publish('a', '1');
  await until('the copy has arrived', async () => (await client.messages('b')).messages.length > 0, 60_000);

  assert.deepEqual(programsFrom(cluster.supervisorPid).sort(), [
    'bff-mobile/src/main',
    'bff-service/src/main',
    'bff-web/src/main',
    'cluster-node/src/main',
    'connectors/src/bridge-main',
    'connectors/src/evaluator-main',
    'gateway/src/main',
    'gateway/src/main',
    'gateway/src/main',
    'grapevine',
  ]);
});

test('`grapevine/testing` starts its keeper and `up --single` with the flag, and leaves its caller alone', async () => {
  const [others, options] = [childrenOf(process.pid), process.env.NODE_OPTIONS];
  await using _server = await startGrapevine();
  const started = childrenOf(process.pid).filter((pid) => !others.includes(pid));
  assert.deepEqual(started.flatMap(programsFrom), ['keeper-main', 'grapevine']);
  assert.equal(process.env.NODE_OPTIONS, options);
});

test('a program does not restart for ever if a preloaded module has replaced `Function`', () => {
  const env = { NODE_OPTIONS: '--import=data:text/javascript,globalThis.Function=class{}' };
  const args = [checkoutProgram('cli/src/main'), '--version'];
  assert.equal(spawnSync(process.execPath, args, { env, timeout: 30_000 }).status, 0);
});
