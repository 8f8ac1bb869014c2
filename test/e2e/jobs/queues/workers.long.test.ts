/** Jobs are done exactly as promised while workers and the node that delivers them are killed. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { createClient, type Interceptor } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { Queues, SettlementResult } from '@grapevine/bff-service/generated/grapevine/v1/queues_pb.ts';
import { connect } from '@grapevine/client/connect.ts';
import { Webhook } from 'standardwebhooks';
import { z } from 'zod';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

const jobs = 200;
const group = 'invoices';
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

/** Webhooks of the topic `orders`, verified. The receiver responds with `status`. */
const received: string[] = [];
let status = 200;
const secret = `whsec_${randomBytes(32).toString('base64')}`;
const receiver = createServer(async (request, response) => {
  const body = await buffer(request);
  new Webhook(secret).verify(body, request.headers as Record<string, string>, { jsonParse: false });
  received.push(body.toString());
  response.writeHead(status).end();
});

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => void receiver.close().closeAllConnections());
  const { port } = receiver.address() as AddressInfo;
  const shop = { url: `http://127.0.0.1:${port}/hook`, topics: ['orders'], secrets: [secret] };
  const environment = {
    // Jobs of a killed worker return sooner than after the usual 30 s.
    GRAPEVINE_NODE__QUEUES__LEASE_MS: '5000',
    GRAPEVINE_WEBHOOKS__ENDPOINTS: JSON.stringify({ shop }),
    GRAPEVINE_WEBHOOKS__ALLOWED_ADDRESSES: '[127.0.0.1]',
  };
  cluster = resources.adopt(await startCluster({ dataDir, environment }), stopCluster);
});

const reportSchema = z.object({ owner: z.string(), inFlight: z.int(), unsettled: z.array(z.unknown()) });

interface Line {
  readonly atMs: number;
  readonly what: string;
  readonly place: string;
}

test('a stream delivers as many jobs as the client has credits for', async () => {
  const { gateway: baseUrl, tokens } = cluster;
  const client = connect({ url: baseUrl, token: tokens.operator });
  for (const body of ['a', 'b', 'c']) await client.publish('stream', body);
  const authenticate: Interceptor = (next) => (request) => {
    request.header.set('authorization', `Bearer ${tokens.operator}`);
    return next(request);
  };
  const queues = createClient(Queues, createGrpcTransport({ baseUrl, interceptors: [authenticate] }));
  // Each settlement grants the next credit.
  const requests = new PassThrough({ objectMode: true });
  requests.write({ group: 'stream', credits: 1 });
  const seen: string[] = [];
  let granted = 1;
  let settled = 0;
  for await (const { job, settled: results } of queues.work(requests)) {
    if (job !== undefined) {
      assert.equal(seen.push(job.message?.body ?? ''), granted, 'no job without a credit');
      granted++;
      requests.write({ settlements: [{ receipt: job.receipt }], credits: 1 });
    }
    for (const { result } of results) {
      assert.equal(result, SettlementResult.SETTLED);
      if (++settled === 3) requests.end();
    }
  }
  assert.deepEqual(seen, ['a', 'b', 'c']);
});

test('messages are sent to webhook endpoints, which can be paused and repeated', async () => {
  const { gateway: url, tokens } = cluster;
  const client = connect({ url, token: tokens.operator });
  const group = client.queue('webhooks/shop');
  // The endpoint begins with the messages that are published after it is known.
  await until('the endpoint is known', async () => (await group.inspect()).topics.includes('orders'));
  await client.publish('orders', 'first');
  await until('the first arrives', () => received.length === 1);

  status = 410;
  await client.publish('orders', 'second');
  await until('the endpoint is paused', async () => (await group.inspect()).paused);
  status = 200;
  await group.define({ paused: false });
  const isDone = async (): Promise<boolean> => (await group.inspect()).depth === 0;
  await until('the second is delivered', isDone);
  assert.deepEqual(received, ['first', 'second', 'second']);

  await group.replay(new Date(0));
  await until('both arrive once more', () => received.length === 5);
  assert.deepEqual(received.slice(3).toSorted(), ['first', 'second']);
});

test('every job is done, and none runs again once it is settled', async () => {
  const url = cluster.gateway;
  const token = cluster.tokens.operator;
  const client = connect({ url, token });
  for (let i = 0; i < jobs; i += 20) {
    await Promise.all(Array.from({ length: 20 }, (_, k) => client.publish(group, { number: i + k })));
  }

  const lines: Line[] = [];
  const workers = Array.from({ length: 5 }, (): ChildProcess => {
    const script = join(import.meta.dirname, 'worker/main.ts');
    const child = spawn(process.execPath, [script, url, token, group], { stdio: ['ignore', 'pipe', 'inherit'] });
    resources.defer(() => void child.kill('SIGKILL'));
    createInterface(child.stdout).on('line', (line) => {
      const [atMs, what = '', place = ''] = line.split(' ');
      lines.push({ atMs: Number(atMs), what, place });
    });
    return child;
  });
  const inspect = async () =>
    reportSchema.parse((await request(`${url}/grapevine.v1.Queues/Inspect`, { json: { group }, token })).body);
  const placesOf = (kind: string): Set<string> =>
    new Set(lines.filter(({ what }) => what === kind).map(({ place }) => place));

  // The same node delivers a job that repeats each second.
  const runs = new Set<number>();
  await client.publish('heartbeats', 'tick', { cron: '* * * * * *' });
  const repeating = client.queue('heartbeats').work(({ headers }) => {
    runs.add(Date.parse(headers['grapevine-run-at'] ?? ''));
  });

  await until('some jobs are settled', () => placesOf('settled').size >= 20 && runs.size > 0);
  workers[0]?.kill('SIGKILL');
  await cluster.killAndAwait((await inspect()).owner);
  const isDone = async (): Promise<boolean> => {
    const { inFlight, unsettled } = await inspect();
    return inFlight === 0 && unsettled.length === 0;
  };
  await until('nothing is left', isDone, 120_000);

  const killedMs = Date.now();
  await until('the job still repeats', () => Math.max(...runs) > killedMs);
  client.close();
  await repeating;
  const firstRunMs = Math.min(...runs);
  assert.deepEqual(
    [...runs].toSorted((a, b) => a - b),
    Array.from(runs, (_, i) => firstRunMs + i * 1_000),
    'no run is missing',
  );

  assert.equal(placesOf('run').size, jobs);
  for (const { place, atMs } of lines.filter(({ what }) => what === 'settled')) {
    const later = lines.filter((line) => line.what === 'run' && line.place === place && line.atMs > atMs);
    assert.deepEqual(later, [], `${place} ran again after it was settled`);
  }
  for (const worker of workers.slice(1)) {
    worker.kill('SIGTERM');
    if (worker.exitCode === null) await once(worker, 'exit');
    assert.equal(worker.exitCode, 0, 'a worker stops cleanly');
  }
  assert.deepEqual(await cluster.fatalLogLines(), []);
});
