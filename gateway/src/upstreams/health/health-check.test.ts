import assert from 'node:assert/strict';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startRecordingUpstream } from '@grapevine/test/gateway/support/recording-upstream.ts';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';
import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import { pino } from 'pino';
import { UpstreamFleet } from '../choice/upstream-fleet.ts';

async function start(t, upstreams) {
  const healthCheck = { intervalMs: 100, timeoutMs: 60_000, unhealthyAfter: 1 };
  const gateway = await startRunningGateway({ upstreams, healthCheck });
  t.after(() => gateway.stop());
  const isHealthy = async (name) => {
    const { upstreams } = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
    return upstreams.find((upstream) => upstream.name === name).instances[0].healthy;
  };
  return { gateway, isHealthy };
}

test('an upstream is checked at its own path, at the common one, or not at all', async (t) => {
  const [shop, chat] = [await startRecordingUpstream(), await startRecordingUpstream()];
  t.after(() => Promise.all([shop.stop(), chat.stop()]));
  const { gateway, isHealthy } = await start(t, {
    shop: { instances: [shop.url], healthCheck: { path: '/health' } },
    chat: { instances: [chat.url], healthCheck: 'none' },
  });
  await until('two checks', () => shop.received.length > 1 && gateway.web.received.length > 1);
  assert.deepEqual([shop.received[0].url, gateway.web.received[0].url], ['/health', '/readyz']);
  assert.deepEqual([chat.started(), await isHealthy('chat')], [0, true]);
  shop.respondWith((_request, response) => response.writeHead(500).end());
  await until('the shop is unhealthy', async () => !(await isHealthy('shop')));
});

test('an upstream that is checked by gRPC is healthy only while it reports SERVING', async (t) => {
  const asIs = (bytes) => bytes;
  const Check = { path: '/grpc.health.v1.Health/Check', requestDeserialize: asIs, responseSerialize: asIs };
  const serving = [null, Buffer.from([0x08, 1])];
  let result = serving;
  let asked: Buffer;
  const server = new Server();
  server.addService(
    { Check },
    {
      Check: ({ request }, respond) => {
        asked = request;
        respond(...result);
      },
    },
  );
  const port = await promisify(server.bindAsync).call(server, '127.0.0.1:0', ServerCredentials.createInsecure());
  t.after(() => server.forceShutdown());
  const { isHealthy } = await start(t, {
    shop: { instances: [`http://127.0.0.1:${port}`], healthCheck: { grpc: 'shop.v1.Orders' } },
  });
  for (const failure of [[null, Buffer.from([0x08, 2])], [{ code: status.NOT_FOUND }], [null, Buffer.alloc(100)]]) {
    result = failure;
    await until('the shop is unhealthy', async () => !(await isHealthy('shop')));
    result = serving;
    await until('the shop is healthy', () => isHealthy('shop'));
  }
  assert.equal(asked.toString(), '\n\x0eshop.v1.Orders');
});

test('an instance that was frozen recovers, even if its checks take half a second', async (t) => {
  const upstream = await startRecordingUpstream();
  upstream.respondWith((_request, response) => void setTimeout(() => response.end(), 500));
  const currentInstances = () => [substitute];
  const logger = pino({ level: 'silent' });
  const fleet = new UpstreamFleet({ clock: systemClock, random: systemRandom, logger, currentInstances });
  t.after(() => fleet.close());
  t.after(() => upstream.stop());
  const { gateway } = configSchema.parse({ gateway: { healthCheck: { intervalMs: 100, timeoutMs: 60_000 } } });
  const options = { ...gateway, connectMs: 60_000, maxInFlight: 1, probe: 'none' };
  // It gets no requests.
  const substitute = fleet.acquire('shop', `http://localhost:${upstream.port}`, options).value;
  const { life, health } = fleet.acquire('shop', upstream.url, { ...options, probe: { path: '/' } }).value;
  health.checks.arePassing = false;
  life.declareFrozen();
  await until('it is in use', () => health.isInUse && !life.isFrozen);
});
