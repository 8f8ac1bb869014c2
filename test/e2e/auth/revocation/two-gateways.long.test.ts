/** A ban at a cluster of three nodes with a second gateway that has two workers, across outages and restarts. */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { maxWaitVariable, patientWaitMs } from '../../../fixtures/patient-wait.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { spawnGrapevine } from '../../command.ts';
import { tokenOf, verdictOn } from './credentials.ts';

const deadlineMs = 120_000;
/** Erases everything but the messages of rooms as soon as it can. */
const retention = [
  { topics: 'rooms/*', maxAgeSeconds: 3_600 },
  { topics: '*', maxAgeSeconds: 1 },
];

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let cluster: Cluster;
let second: Awaited<ReturnType<typeof startSecondGateway>>;
let tokens: { readonly mallory: string; readonly ada: string };

before(async () => {
  dataDir = resources.use(await temporaryFolder()).path;
  await runCluster();
  second = await startSecondGateway();
  tokens = { mallory: await tokenOf(dataDir, 'mallory'), ada: await tokenOf(dataDir, 'ada') };
});

async function runCluster(): Promise<void> {
  const environment = { GRAPEVINE_NODE__RETENTION: JSON.stringify(retention) };
  cluster = resources.adopt(await startCluster({ dataDir, environment, basePort: cluster?.basePort }), stopCluster);
}

/** Its route `/healthz` needs no BFF: it leads to the gateway's own admin listener. */
async function startSecondGateway() {
  const [port, adminPort] = [await lastingPort(), await lastingPort()];
  const [url, admin] = [port, adminPort].map((one) => `http://127.0.0.1:${one}`);
  const bff = (offset: number) => [`http://127.0.0.1:${cluster.basePort + offset}`];
  const { child, ended } = spawnGrapevine(['gateway'], {
    GRAPEVINE_SECRETS__EDGE_KEY_FILE: join(dataDir, 'secrets/edge.key'),
    GRAPEVINE_GATEWAY__AUTH__JWKS_FILE: join(dataDir, 'secrets/jwks.json'),
    GRAPEVINE_GATEWAY__PORT: String(port),
    GRAPEVINE_GATEWAY__ADMIN_PORT: String(adminPort),
    GRAPEVINE_GATEWAY__WORKERS: '2',
    [maxWaitVariable]: `${patientWaitMs}`,
    GRAPEVINE_GATEWAY__UPSTREAMS: JSON.stringify({ web: bff(1), mobile: bff(2), service: bff(3), own: [admin] }),
    GRAPEVINE_GATEWAY__EXTRA_ROUTES: JSON.stringify([
      { name: 'own', path: '/healthz', upstream: 'own', scopes: 'messages:read' },
    ]),
  });
  child.stdout.resume();
  const stop = async () => void (child.kill('SIGTERM') && (await ended));
  resources.defer(stop);
  await until('the second gateway runs', async () => (await request(`${admin}/healthz`)).status === 200, deadlineMs);
  return { url, admin, stop };
}

const ownStatus = async (token: string) => (await request(`${second.url}/healthz`, { token })).status;
const readiness = async () => (await request(`${second.admin}/readyz`)).body.status;

/** Waits until both workers of the second gateway are in this state. */
function untilState(state: string): Promise<unknown> {
  const states = async () => {
    const { body } = await request(`${second.admin}/metrics`);
    return [...body.matchAll(/^grapevine_gateway_revocations_state\{.*state="([\w-]+)".*\} 1$/gm)].map(
      ([, one]) => one,
    );
  };
  return until(`the second gateway is ${state}`, async () => (await states()).join() === state, deadlineMs);
}

test('a ban ends the WebSockets and event streams at both gateways', { timeout: deadlineMs }, async (t) => {
  const clientAt = (url: string, token: string) => resources.adopt(connect({ url, token }), (one) => one.close());
  // Enough connections to reach both workers.
  const urls = [cluster.gateway, ...Array.from({ length: 8 }, () => second.url)];
  const sockets = urls.map((url) => clientAt(url, tokens.mallory).subscribe('rooms/a'));
  const innocent = clientAt(second.url, tokens.ada).subscribe('rooms/a');
  const received = innocent[Symbol.asyncIterator]().next();
  const ends = sockets.map((one) => assert.rejects(Array.fromAsync(one), { code: 'REVOKED' }));
  await Promise.all([...sockets, innocent].map(({ ready }) => ready));
  for (const url of [cluster.gateway, second.url]) {
    const response = await fetch(`${url}/web/graphql`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${tokens.mallory}`,
        accept: 'text/event-stream',
        'content-type': 'application/json',
      },
      body: JSON.stringify({ query: 'subscription { messageAdded(topic: "rooms/a") { consistencyToken } }' }),
    });
    assert.equal(response.status, 200);
    ends.push(
      response.text().then(
        () => {},
        () => {},
      ),
    );
  }

  const operator = clientAt(cluster.gateway, cluster.tokens.operator);
  const startedMs = performance.now();
  await operator.revoke({ subject: 'mallory' });
  await Promise.all(ends);
  t.diagnostic(`all streams had ended after ${Math.round(performance.now() - startedMs)} ms`);
  for (const url of [cluster.gateway, second.url]) assert.equal(await verdictOn(url, tokens.mallory), 'REVOKED');

  const { id } = await operator.publish('rooms/a', 'still here');
  assert.equal((await received).value.id, id);
  const brief = await operator.publish('brief', 'soon gone');
  const isErased = () =>
    operator.message(brief.id).then(
      () => false,
      ({ code }) => code === 'ERASED',
    );
  await until('retention has erased a message that is newer than the ban', isErased, deadlineMs);
});

test('a gateway that is cut off keeps its list and stays ready', async () => {
  await untilState('following');
  await cluster.stop();
  await untilState('cut-off');
  assert.deepEqual([await ownStatus(tokens.mallory), await ownStatus(tokens.ada)], [401, 200]);
  assert.equal(await readiness(), 'ready');
});

test('a gateway that starts while the cluster is down accepts no credentials', async () => {
  await second.stop();
  second = await startSecondGateway();
  await untilState('loading');
  assert.deepEqual([await ownStatus(tokens.mallory), await ownStatus(tokens.ada)], [503, 503]);
  assert.equal(await readiness(), 'starting');
});

test('the ban holds after everything was restarted', async () => {
  await runCluster();
  await untilState('following');
  assert.equal(await readiness(), 'ready');
  assert.deepEqual([await ownStatus(tokens.mallory), await ownStatus(tokens.ada)], [401, 200]);
  assert.equal(await verdictOn(cluster.gateway, tokens.mallory), 'REVOKED');
});
