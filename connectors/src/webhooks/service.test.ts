/** The whole service, with a stand-in for the gateway that has one message for each endpoint. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { ConnectionState } from '@grapevine/client/transport/connection-state.ts';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { makeApiKey } from '@grapevine/shared/identity/api-key.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startWebhooks } from './service.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

const { key } = makeApiKey(systemRandom);
const served = new Set<string>();
const settled: string[] = [];
const received: unknown[] = [];
let isAway = false;
let url: string;
let directory: string;
let receiver: string;

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  resources.defer(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const gateway: RequestListener = async (request, response) => {
  const { group, settlements } = (await json(request)) as { group: string; settlements?: unknown[] };
  const send = (body: object, status = 200) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  if (isAway) return send({ code: 'UNAVAILABLE', detail: 'restarting' }, 503);
  if (request.headers.authorization !== `Bearer ${key}`) return send({ code: 'UNAUTHENTICATED', detail: 'no' }, 401);
  if (settlements !== undefined) settled.push(group);
  if (request.url?.endsWith('/Inspect') === true) {
    return send({ topics: ['a'], paused: false, depth: '2', oldestMs: '1700000000000', retrying: 1, deadLetters: '0' });
  }
  if (request.url?.endsWith('/Lease') !== true) return send({ results: ['SETTLEMENT_RESULT_SETTLED'] });
  // As long as there is no job, the response waits.
  if (served.has(group)) return;
  served.add(group);
  const message = {
    id: 'a'.repeat(64),
    topic: 'a',
    author: 'ada',
    body: group,
    contentType: 'text/plain',
    headers: {},
  };
  send({
    jobs: [
      {
        message: { ...message, key: '', createdAt: new Date() },
        receipt: group,
        fencingToken: '1',
        attempt: 1,
        leaseMs: 30_000,
      },
    ],
  });
};

const configure = (...names: string[]): Promise<void> => {
  const endpoint = { url: `${receiver}/secret`, topics: ['a'], secrets: [`whsec_${'a'.repeat(32)}`] };
  const endpoints = Object.fromEntries(names.map((name) => [name, endpoint]));
  const webhooks = {
    port: 0,
    gateway: url,
    tokenFile: `${directory}/token`,
    allowedAddresses: ['127.0.0.1'],
    endpoints,
  };
  return writeFile(`${directory}/grapevine.yaml`, JSON.stringify({ webhooks }));
};

before(async () => {
  url = await serve(gateway);
  receiver = await serve((request, response) => {
    received.push(request.headers['webhook-id']);
    response.end();
  });
  directory = resources.use(await temporaryFolder()).path;
  await writeFile(`${directory}/token`, `${key}\n`);
});

test('sends webhooks with an API key, follows changes of the configuration, and reports its state', async (t) => {
  await configure('first');
  const sources = { file: `${directory}/grapevine.yaml`, environment: {} };
  const service = await startWebhooks(loadConfig(sources), recordingLog().log, sources);
  const stop = async () => void (await Promise.all(service.parts.map((part) => part.stop())));
  resources.defer(stop);
  const read = (path: string) => fetch(`http://127.0.0.1:${service.ports['http']}${path}`);
  await until('the first is settled', () => settled.includes('webhooks/first'));

  await configure('second');
  await service.reload?.();
  await until('the second is settled', () => settled.includes('webhooks/second'));
  assert.equal(received.length, 2);
  assert.deepEqual(await (await read('/endpoints')).json(), {
    endpoints: [
      {
        name: 'second',
        server: receiver,
        state: 'delivering',
        topics: ['a'],
        depth: 2,
        oldest: '2023-11-14T22:13:20.000Z',
        retrying: 1,
        deadLetters: 0,
      },
    ],
  });
  assert.match(await (await read('/metrics')).text(), /^grapevine_webhook_attempts_total{.*endpoint="second"/m);
  assert.equal((await read('/elsewhere')).status, 404);

  assert.deepEqual([(await read('/healthz')).status, (await read('/readyz')).status], [200, 200]);
  isAway = true;
  served.clear();
  await configure('third');
  await service.reload?.();
  await until('the service is not ready', async () => (await read('/readyz')).status === 503);
  assert.equal((await read('/healthz')).status, 200);

  const closes = t.mock.method(ConnectionState.prototype, 'close').mock;
  await stop();
  assert.equal(closes.callCount(), 1, 'a service that stops during an outage no longer probes the gateway');
});

test('a change of the configuration during the start applies', async () => {
  isAway = false;
  await configure('old');
  const sources = { file: `${directory}/grapevine.yaml`, environment: {} };
  const config = loadConfig(sources);
  await configure('new');
  const service = await startWebhooks(config, recordingLog().log, sources);
  resources.defer(async () => void (await Promise.all(service.parts.map((part) => part.stop()))));
  await service.reload?.();
  const { endpoints } = await (await fetch(`http://127.0.0.1:${service.ports['http']}/endpoints`)).json();
  assert.equal(endpoints[0].name, 'new');
});
