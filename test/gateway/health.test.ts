import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { test } from 'node:test';
import { until } from '../fixtures/until.ts';
import { ask } from './support/ask.ts';
import { startRunningGateway } from './support/running-gateway.ts';

test('the public port tells load balancers whether the gateway accepts requests', async () => {
  const ipAccess = { allow: ['192.0.2.1'] };
  const gateway = await startRunningGateway({ healthPath: '/health', ipAccess, drainMs: 60_000 });
  const healthy = await ask(`${gateway.url}/health?from=balancer`);
  assert.deepEqual([healthy.status, healthy.body], [200, '{"status":"ready"}\n']);
  assert.equal((await ask(`${gateway.url}/health`, { method: 'HEAD' })).status, 200);
  assert.equal((await ask(`${gateway.url}/health`, { method: 'POST' })).status, 403);

  // Uses an open connection, because a draining gateway accepts no new ones.
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const statusNow = async (): Promise<number | undefined> => {
    const [response] = (await once(request(`${gateway.url}/health`, { agent }).end(), 'response')) as [IncomingMessage];
    await once(response.resume(), 'end');
    return response.statusCode;
  };
  assert.equal(await statusNow(), 200);
  await until('its connection is idle', () => Object.keys(agent.freeSockets).length === 1);
  const stopped = gateway.stop();
  assert.equal(await statusNow(), 503);
  agent.destroy();
  await stopped;
});

test('without the option, the path does not exist', async () => {
  const gateway = await startRunningGateway();
  assert.equal((await ask(`${gateway.url}/health`)).status, 404);
  await gateway.stop();
});
