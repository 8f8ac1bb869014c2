/** What a gateway does with upstreams that have no revocations for it. */
import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { gatewayPaths, latestMs } from '@grapevine/shared/contracts/edge/revocation.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { readyPorts, startWorkers } from '../support/gateway-process.ts';
import { startRecordingUpstream } from '../support/recording-upstream.ts';
import { signWithHmac, startRunningGateway } from '../support/running-gateway.ts';

const nowhere = [`http://127.0.0.1:${await lastingPort()}`];
const own = { name: 'own', path: '/own', upstream: 'web', scopes: 'messages:read' };

async function statusWith(settings) {
  const gateway = await startRunningGateway(settings);
  try {
    const { status } = await gateway.fetch('/own');
    const ready = await fetch(`${gateway.adminUrl}/readyz`);
    return { status, ready: ready.status, paths: gateway.web.received.map(({ url }) => url) };
  } finally {
    await gateway.stop();
  }
}

test("a gateway with only one's own routes asks no upstream for revocations", async () => {
  assert.deepEqual(await statusWith({ routes: [own], revocations: {} }), { status: 200, ready: 200, paths: ['/own'] });
});

test('a gateway warns at its start if it takes an own service for a BFF', async () => {
  await using resources = new AsyncDisposableStack();
  const file = `${resources.use(await temporaryFolder()).path}/grapevine.json`;
  await writeFile(file, JSON.stringify({ gateway: { routes: [own], upstreams: { web: nowhere } } }));
  const gateway = await startWorkers(2, {}, ['--config', file]);
  resources.defer(() => gateway.child.kill() && gateway.exit);
  await readyPorts(gateway);
  const warnings = () => gateway.output().match(/"gateway\.bffs is not set.*: web\. /g);
  assert.equal((await until('the warning is logged', warnings)).length, 1);
});

test('until a BFF has responded, credentials are accepted only if revocations are not required', async () => {
  const settings = { extraRoutes: [own], upstreams: { mobile: nowhere } };
  const strict = await statusWith({ ...settings, revocations: { upstreams: ['mobile'] } });
  assert.deepEqual(strict, { status: 503, ready: 503, paths: [] });
  const lenient = await statusWith({ ...settings, revocations: { upstreams: ['mobile'], required: false } });
  assert.deepEqual(lenient, { status: 200, ready: 200, paths: ['/own'] });
});

test('a busy proxy in front of a BFF does not count as a service without revocations', async (t) => {
  const proxy = await startRecordingUpstream();
  t.after(() => proxy.stop());
  const settings = { extraRoutes: [own], upstreams: { mobile: [proxy.url] }, revocations: { upstreams: ['mobile'] } };
  for (const status of [408, 429]) {
    proxy.respondWith((_request, response) => response.writeHead(status).end());
    assert.deepEqual(await statusWith(settings), { status: 503, ready: 503, paths: [] });
  }
});

test('a reload that adds the first route to a BFF lets no revoked credential pass', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: directory } = resources.use(await temporaryFolder());
  const bff = resources.adopt(await startRecordingUpstream(), (one) => one.stop());
  const ban = { kind: 'principal', id: 'mallory', issuedUntilMs: latestMs, expiresMs: latestMs };
  let hasList = false;
  bff.respondWith((request, response) => {
    const status = request.url === gatewayPaths.follow && !hasList ? 503 : 200;
    response.writeHead(status).end(JSON.stringify({ items: [ban], position: {}, hasMore: false }));
  });
  const file = `${directory}/grapevine.yaml`;
  const write = async (routes) => {
    const gateway = { upstreams: { web: [bff.url] }, routes };
    await writeFile(`${file}.new`, JSON.stringify({ gateway }));
    await rename(`${file}.new`, file);
  };
  await write([own]);
  const gateway = await startWorkers(1, { GRAPEVINE_GATEWAY__REVOCATIONS__UPSTREAMS: undefined }, ['--config', file]);
  resources.defer(() => gateway.child.kill() && gateway.exit);
  const { http, admin } = await readyPorts(gateway);
  const statusOf = async (subject) => {
    const headers = { authorization: `Bearer ${await signWithHmac(subject)}` };
    const response = await fetch(`http://127.0.0.1:${http}/web/graphql`, { headers });
    await response.arrayBuffer();
    return response.status;
  };

  await write([own, { ...own, name: 'api', path: '/web/**' }]);
  assert.equal((await fetch(`http://127.0.0.1:${admin}/reload`, { method: 'POST' })).status, 200);
  assert.equal(await statusOf('mallory'), 503);
  hasList = true;
  await until('the list is loaded', async () => (await statusOf('ada')) === 200);
  assert.equal(await statusOf('mallory'), 401);
});

test('revocations cannot be followed through an unknown upstream', () => {
  assert.throws(() => configSchema.parse({ gateway: { revocations: { upstreams: ['shop'] } } }), /no upstream shop/);
});
