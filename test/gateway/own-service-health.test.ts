import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { type TestContext, test } from 'node:test';
import { listen } from '@grapevine/shared/http/listen.ts';
import { CertificateAuthority } from '../fixtures/certificates.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { readyPorts, startWorkers } from './support/gateway-process.ts';
import { startRunningGateway } from './support/running-gateway.ts';

const checks = { healthPath: '/health', healthCheck: { intervalMs: 100, timeoutMs: 30_000, unhealthyAfter: 1 } };
const routes = [{ name: 'shop', path: '/shop/**', upstream: 'shop', scopes: 'public' }];

/** Starts a service whose certificate is from an authority that the gateway does not know. */
async function startUntrusted(t: TestContext) {
  const folder = await temporaryFolder();
  t.after(() => folder[Symbol.asyncDispose]());
  const { certFile, keyFile } = new CertificateAuthority(folder.path, 'unknown').issue('shop');
  const files = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const address = { name: 'shop', host: '127.0.0.1', port: 0, portFlag: '', drainMs: 0 };
  const server = await listen(createServer(files), address);
  t.after(() => server.stop());
  return { folder: folder.path, upstreams: { shop: [`https://127.0.0.1:${server.port}`] } };
}

const textOf = async (url: string): Promise<string> => (await fetch(url)).text();

/** Returns the statuses of `healthPath`, `/readyz` and `/healthz`, once the metrics show the bad certificate. */
async function probe(url: string, adminUrl: string): Promise<number[]> {
  const metric = /^grapevine_gateway_upstream_state\{upstream="shop",.*state="distrusting"/m;
  await until('the metrics show it', async () => metric.test(await textOf(`${adminUrl}/metrics`)));
  const probes = [`${url}/health`, `${adminUrl}/readyz`, `${adminUrl}/healthz`];
  return Promise.all(probes.map(async (one) => (await fetch(one, { method: 'HEAD' })).status));
}

for (const [where, settings] of [
  ['in extraRoutes', { extraRoutes: routes }],
  ['in routes', { routes }],
  ['of a standalone gateway', { standalone: true, routes }],
]) {
  test(`the bad certificate of an own service ${where} is reported, and the gateway stays ready`, async (t) => {
    const { upstreams } = await startUntrusted(t);
    const gateway = await startRunningGateway({ ...checks, ...settings, upstreams });
    t.after(() => gateway.stop());
    assert.deepEqual(await probe(gateway.url, gateway.adminUrl), [200, 200, 200]);
    assert.match(await textOf(`${gateway.adminUrl}/upstreams`), /"distrust":"[^"]*certificate/);
    assert.ok(gateway.logs.some(({ target, reason }) => target === upstreams.shop[0] && /certificate/.test(reason)));
  });
}

test('a gateway with workers stays ready too', async (t) => {
  const { folder, upstreams } = await startUntrusted(t);
  const file = `${folder}/grapevine.yaml`;
  await writeFile(file, JSON.stringify({ gateway: { ...checks, standalone: true, routes, upstreams } }));
  const gateway = await startWorkers(2, { GRAPEVINE_GATEWAY__HEALTH_CHECK__INTERVAL_MS: '100' }, ['--config', file]);
  t.after(() => gateway.child.kill() && gateway.exit);
  const { http, admin } = await readyPorts(gateway);
  assert.deepEqual(await probe(`http://127.0.0.1:${http}`, `http://127.0.0.1:${admin}`), [200, 200, 200]);
});

test('the bad certificate of a BFF makes the gateway unready, but leaves it alive', async (t) => {
  const { upstreams } = await startUntrusted(t);
  const gateway = await startRunningGateway({ ...checks, routes, bffs: ['shop'], upstreams });
  t.after(() => gateway.stop());
  assert.deepEqual(await probe(gateway.url, gateway.adminUrl), [503, 503, 200]);
});
