/** Three nodes, two bff-web and two bff-mobile. The second of each goes bad while its health check passes. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request as send } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { maxWaitVariable, patientWaitMs } from '../../fixtures/patient-wait.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { request } from '../clients.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { spawnGrapevine } from '../command.ts';
import { BffProcess } from '../messaging/read-your-writes/bff-process.ts';

const deadlineMs = 180_000;
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

/** Handles a request instead of the bad instance, and returns whether it did. */
let fault: ((response) => unknown) | undefined;
let gateway: string;
let admin: string;
let token: string;

/** Passes requests on to a BFF, unless they meet the fault. Health checks and WebSockets always pass. */
async function withFault(url: string): Promise<string> {
  const front = createServer((incoming, response) => {
    if (incoming.url !== '/readyz' && fault?.(response)) return;
    const outgoing = send(url + incoming.url, { method: incoming.method, headers: incoming.headers }, (received) =>
      received.pipe(response.writeHead(received.statusCode, received.headers)),
    );
    incoming.pipe(outgoing).on('error', () => response.destroy());
  });
  const tunnels = [];
  front.on('upgrade', ({ url: path, headers }, near) => {
    const far = connectTcp(Number(new URL(url).port), '127.0.0.1');
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    far.write(`GET ${path} HTTP/1.1\r\n${lines.join('')}\r\n`);
    for (const socket of [near, far]) socket.on('error', () => {});
    tunnels.push(near, far);
    near.pipe(far).pipe(near);
  });
  await once(front.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => {
    front.close().closeAllConnections();
    for (const socket of tunnels) socket.destroy();
  });
  return `http://127.0.0.1:${front.address().port}`;
}

before(async () => {
  const dataDir = resources.use(await temporaryFolder()).path;
  const cluster = resources.adopt(await startCluster({ dataDir }), stopCluster);
  const [edgeKeyFile, clusterKeyFile] = ['edge', 'cluster'].map((name) => join(dataDir, `secrets/${name}.key`));
  const pair = async (name, offset) => {
    const seeds = cluster.nodes.map(({ http }) => http);
    const second = resources.use(await BffProcess.start(name, { edgeKeyFile, clusterKeyFile, seeds }));
    return [`http://127.0.0.1:${cluster.basePort + offset}`, await withFault(second.url)];
  };
  const [port, adminPort] = [await lastingPort(), await lastingPort()];
  [gateway, admin] = [port, adminPort].map((one) => `http://127.0.0.1:${one}`);
  token = cluster.tokens.operator;
  const { child, ended } = spawnGrapevine(['gateway'], {
    GRAPEVINE_SECRETS__EDGE_KEY_FILE: edgeKeyFile,
    GRAPEVINE_GATEWAY__AUTH__JWKS_FILE: join(dataDir, 'secrets/jwks.json'),
    GRAPEVINE_GATEWAY__PORT: String(port),
    GRAPEVINE_GATEWAY__ADMIN_PORT: String(adminPort),
    GRAPEVINE_GATEWAY__WORKERS: '1',
    [maxWaitVariable]: `${patientWaitMs}`,
    GRAPEVINE_GATEWAY__EJECTION__BASE_MS: '500',
    GRAPEVINE_GATEWAY__EJECTION__FAILURES: '2',
    GRAPEVINE_GATEWAY__UPSTREAMS: JSON.stringify({
      web: await pair('bff-web', 1),
      mobile: await pair('bff-mobile', 2),
    }),
  });
  child.stdout.resume();
  resources.defer(async () => void (child.kill('SIGKILL') && (await ended)));
  await until('the gateway is ready', async () => (await request(`${admin}/readyz`)).status === 200, deadlineMs);
});

/** Returns the second instances of web and mobile. */
async function badOnes() {
  const { upstreams } = (await request(`${admin}/upstreams`)).body;
  return upstreams.map(({ instances }) => instances[1]);
}

/** Calls both APIs, without waiting for their responses, until both bad instances meet the condition. */
async function callUntil(what: string, holds): Promise<void> {
  const stop = new AbortController();
  const post = (path: string, json: object) =>
    fetch(gateway + path, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify(json),
      signal: stop.signal,
    })
      .then((response) => response.text())
      .catch(() => {});
  await until(
    what,
    async () => {
      void post('/web/graphql', { query: '{ __typename }' });
      void post('/mobile/v1/unread', {});
      return (await badOnes()).every(holds);
    },
    deadlineMs,
  ).finally(() => stop.abort());
}

let turn = 0;
const faults = {
  'fail every call': (response) => response.writeHead(500).end(),
  'fail three calls in five': (response) => turn++ % 5 < 3 && response.writeHead(500).end(),
  hang: () => true,
};
for (const [index, [name, cause]] of Object.entries(faults).entries()) {
  test(`BFFs that ${name} are ejected, lose their subscribers without a gap, and return`, async (t) => {
    const topic = `news/${index}`;
    const received: string[][] = [];
    await until('the bad bff-web has no sockets', async () => (await badOnes())[0].inFlight === 0, deadlineMs);
    while (received.length < 20 && (await badOnes())[0].inFlight < 2) {
      const client = connect({ url: gateway, token });
      t.after(() => client.close());
      const [subscription, bodies] = [client.subscribe(topic), []];
      received.push(bodies);
      void (async () => {
        for await (const { body } of subscription) bodies.push(body);
      })();
      await subscription.ready;
    }
    const earlier = await badOnes();
    assert.ok(earlier[0].inFlight > 0, 'subscribers are at the bad bff-web');
    const publisher = connect({ url: gateway, token });
    t.after(() => publisher.close());
    await publisher.publish(topic, 'before');

    fault = cause;
    await callUntil('both have failed a trial', ({ ejections }, at) => ejections > earlier[at].ejections + 1);
    await until('the subscribers have left', async () => (await badOnes())[0].inFlight === 0, deadlineMs);
    fault = undefined;
    await publisher.publish(topic, 'after');
    await until('all have both messages', () => received.every(({ length }) => length > 1), deadlineMs);
    for (const bodies of received) assert.deepEqual(bodies, ['before', 'after']);
    await callUntil('both are sound again', ({ state }) => state === 'sound');
  });
}
