/** Jobs with results through the gateway: by the library, each API and the command line. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { after, before, test } from 'node:test';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { Queues } from '@grapevine/bff-service/generated/grapevine/v1/queues_pb.ts';
import { connect, type Grapevine, JobRejected } from '@grapevine/client/connect.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { clientOf, clientWith } from './client-of.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let operator: Grapevine;
let ada: Grapevine;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 3 }), stopCluster);
  operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) => one.close());
  ada = resources.adopt(await clientOf(cluster, 'ada', 'tasks/*'), (one) => one.close());
});

const newGroup = () => `tasks/${randomUUID()}`;

/** Works on a group until the end of the test. */
function work(t, group, handle, options = {}) {
  const stop = new AbortController();
  const working = operator.queue(group).work(handle, { ...options, signal: stop.signal });
  t.after(() => {
    stop.abort();
    return working;
  });
}

test('an end user adds a job, sees it wait and run, and gets its result', async (t) => {
  const group = newGroup();
  const job = await ada.queue(group).add({ month: 11 });
  let wasSeen = false;
  const seen = [];
  for await (const { state, why, progress } of job.updates()) {
    seen.push(`${state} ${why ?? progress}`);
    wasSeen ||= progress === 0.5;
    if (state !== 'waiting') continue;
    work(t, group, async (running) => {
      // A report that takes too long is not retried.
      await until('the author has seen the progress', () => running.progress(0.5).then(() => wasSeen));
      return { pages: running.body.month + 1 };
    });
  }
  const lasting = seen.filter((one) => one !== 'running undefined');
  assert.deepEqual(lasting, ['waiting no-worker', 'running 0.5', 'done undefined']);
  assert.deepEqual(await job.result(), { pages: 12 });
  assert.deepEqual((await operator.queue(group).job(job.id).status()).result, { pages: 12 });
});

test('results are kept for jobs and groups that ask for them', async (t) => {
  const group = newGroup();
  const queue = operator.queue(group);
  work(t, group, ({ body }) => (body === 'plain' ? 1n : JSON.parse(body).value));
  const published = async (body) => queue.job((await operator.publish(group, body, { acks: 3 })).id).result();
  assert.equal(await published('plain'), undefined);
  assert.equal(await (await queue.add('{"value": null}')).result(), null);
  assert.equal(await (await queue.add('{}')).result(), undefined);
  await queue.define({ keepResults: true });
  assert.equal(await published('{"value": "kept"}'), 'kept');
});

test('a job fails with its reason, even if its result is too large or is no JSON', async (t) => {
  const group = newGroup();
  const returned = { large: 'é'.repeat(40_000), bigint: 1n, function: work };
  work(t, group, ({ body }) => returned[body] ?? Promise.reject(new JobRejected('no paper')));
  const reasons = {
    rejected: /^no paper$/,
    large: /80002 bytes of JSON, expected at most 65536/,
    bigint: /BigInt/,
    function: /found Function/,
  };
  for (const [body, reason] of Object.entries(reasons)) {
    await assert.rejects((await ada.queue(group).add(body)).result(), { name: 'JobFailed', state: 'dead', reason });
  }
});

test('results of the largest size are settled although they do not fit into one request', async (t) => {
  const group = newGroup();
  const largest = '"'.repeat(32_767);
  const jobs = await Promise.all(Array.from({ length: 20 }, (_, i) => ada.queue(group).add(i)));
  work(t, group, () => largest, { concurrency: 20 });
  for (const result of await Promise.all(jobs.map((job) => job.result()))) assert.ok(result === largest);
});

test('a wait ends with the erasure of its job, the removal of its group, its signal and its client', async () => {
  const group = newGroup();
  await operator.queue(group).define({ paused: true });
  const client = await clientOf(cluster, 'ada', group);
  const stop = new AbortController();
  const waitingFor = async (user, options) => {
    const job = await user.queue(group).add('work');
    const updates = job.updates(options);
    assert.equal((await updates.next()).value.why, 'paused');
    return { job, next: () => updates.next() };
  };
  const [erased, removed, aborted, closed] = await Promise.all([
    waitingFor(ada),
    waitingFor(ada),
    waitingFor(ada, { signal: stop.signal }),
    waitingFor(client),
  ]);
  stop.abort();
  client.close();
  for (const { next } of [aborted, closed]) await assert.rejects(next(), { name: 'AbortError' });
  await ada.erase(erased.job.id);
  assert.equal((await erased.next()).value.state, 'erased');
  await assert.rejects(erased.job.result(), { name: 'JobFailed', state: 'erased' });
  await operator.queue(group).remove();
  await assert.rejects(removed.next(), { code: 'NO_GROUP' });
});

test("another user's job looks like one that does not exist", async (t) => {
  const group = newGroup();
  work(t, group, () => 'secret');
  const job = await ada.queue(group).add('mine');
  await job.result();
  const bob = resources.adopt(await clientOf(cluster, 'bob', 'tasks/*'), (one) => one.close());
  const refusals = [job.id, 'f'.repeat(64)].map((id) => bob.queue(group).job(id).result());
  await Promise.all(refusals.map((one) => assert.rejects(one, { code: 'NOT_FOUND' })));
});

test('an end user sees its job in a group with another name only if that keeps results', async (t) => {
  const [topic, group] = [newGroup(), newGroup()];
  await operator.queue(group).define({ topics: [topic] });
  work(t, group, () => 'suspicious');
  const { id } = await ada.queue(topic).add('mine', { acks: 3 });
  assert.equal(await operator.queue(group).job(id).result(), 'suspicious');
  await assert.rejects(ada.queue(group).job(id).result(), { code: 'NOT_FOUND' });
  await operator.queue(group).define({ keepResults: true });
  assert.equal(await ada.queue(group).job(id).result(), 'suspicious');
});

test('a job that its group does not read says why, but only to those who would see it', async () => {
  const [topic, group] = [newGroup(), newGroup()];
  await operator.queue(group).define({ topics: [topic], filter: { key: 'eu' } });
  const [lost, skipped] = await Promise.all([{}, { topic }].map((one) => operator.queue(group).add('x', one)));
  const wrongTopic = /does not read the topic of this message.* option topic/;
  const [command] = await Promise.all([
    grapevine('queue', 'add', group, 'x', '--wait', '--data-dir', cluster.dataDir),
    assert.rejects(lost.result(), { code: 'NOT_FOUND', message: wrongTopic }),
    assert.rejects(skipped.result(), { code: 'NOT_FOUND', message: /skips this message/ }),
    assert.rejects(ada.queue(group).job(lost.id).result(), { message: /that this client may see\.$/ }),
  ]);
  assert.match(command.stderr, wrongTopic);
});

test('both ids of a publish that two nodes stored get a result', async (t) => {
  const group = newGroup();
  const key = readIdentityKey(join(cluster.dataDir, 'secrets/cluster.key'), 'node-identity');
  const identity = new IdentitySigner(key, 'node', systemClock).sign({ subject: 'ada', scopes: ['messages:post'] });
  const ids = await until('two nodes accept one publish', async () => {
    const messages = [
      { topic: group, body: 'twice', headers: { 'keep-result': 'true' }, idempotencyKey: randomUUID() },
    ];
    const publishAt = ({ http }) =>
      request(`${http}/v1/messages`, { headers: { [identityHeader]: identity }, json: { messages } });
    const distinct = new Set((await Promise.all(cluster.nodes.map(publishAt))).map(({ body }) => body.results[0].id));
    return distinct.size > 1 && [...distinct];
  });
  work(t, group, () => 'once');
  for (const id of ids) assert.equal(await ada.queue(group).job(id).result(), 'once');
});

test('by gRPC, a Work stream reports progress and results, and WatchJobs follows them', async (t) => {
  const group = newGroup();
  const sessionManager = resources.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  const queues = createClient(Queues, createGrpcTransport({ baseUrl: cluster.gateway, sessionManager }));
  const options = { headers: { authorization: `Bearer ${cluster.tokens.operator}` } };
  const [good, bad, silent] = await Promise.all(['{"pages":12}', '{', ''].map((body) => ada.queue(group).add(body)));
  const requests = new PassThrough({ objectMode: true });
  t.after(() => requests.end());
  requests.write({ group, credits: 3 });
  const jobs = [];
  const working = (async () => {
    for await (const { job } of queues.work(requests, options)) if (job !== undefined) jobs.push(job);
  })();
  await until('the worker has all jobs', () => jobs.length === 3);
  assert.ok(jobs.every(({ keepsResult }) => keepsResult));
  requests.write({ progress: jobs.map(({ receipt }) => ({ receipt, progress: '"half"' })) });
  const results = [];
  for await (const { job } of queues.watchJobs({ group, ids: [good.id] }, options)) {
    if (job?.progress === '"half"') {
      requests.end({ settlements: jobs.map(({ receipt, message }) => ({ receipt, result: message.body })) });
    } else if (job?.state === 'done') results.push(job.result);
  }
  await working;
  assert.deepEqual(results, ['{"pages":12}']);
  const { job } = await queues.getJob({ group, id: bad.id }, options);
  assert.deepEqual([job.state, job.reason], ['dead', 'The result of the job cannot be stored: expected JSON']);
  assert.equal(await silent.result(), undefined);
});

test('a job may be settled later only if no result, key, limit or further attempt can wait for it', async () => {
  const call = async (method, json) =>
    (await request(`${cluster.gateway}/grapevine.v1.Queues/${method}`, { token: cluster.tokens.operator, json })).body;
  const lease = async (group) => (await call('Lease', { group, count: 1, waitMs: 20_000 })).jobs[0];
  /** Returns what the server says of each job, while the worker still has the earlier ones. */
  const mayWait = async (settings, ...jobs) => {
    const group = newGroup();
    await operator.queue(group).define(settings);
    const found = [];
    for (const options of jobs) {
      await operator.publish(group, 'job', options);
      found.push((await lease(group)).maySettleLater ?? false);
    }
    return found;
  };
  assert.deepEqual(await mayWait({}, {}, { key: 'a' }, { cron: '* * * * * *' }), [true, true, false]);
  assert.deepEqual(await mayWait({ keepResults: true }, {}), [false]);
  assert.deepEqual(await mayWait({ ordered: true }, {}, { key: 'a' }), [true, false]);
  assert.deepEqual(await mayWait({ maxInFlight: 1 }, {}), [false]);
  assert.deepEqual(await mayWait({ maxInFlight: 4 }, {}, {}, {}), [true, true, false]);
  assert.deepEqual(await mayWait({ maxDepth: 10 }, {}), [false]);
  assert.deepEqual(await mayWait({ maxAttempts: 1 }, {}), [false]);

  const group = newGroup();
  await operator.publish(group, 'job');
  const { receipt } = await lease(group);
  await call('Settle', { group, settlements: [{ receipt, outcome: 'OUTCOME_RETRY', delayMs: 1 }] });
  const { attempt, maySettleLater } = await lease(group);
  assert.deepEqual([attempt, maySettleLater], [2, undefined]);
});

test('the command line adds a job, shows it, and waits for it by REST', async (t) => {
  const group = newGroup();
  const run = (...args) => grapevine('queue', ...args, '--data-dir', cluster.dataDir);
  const id = (await run('add', group, 'november')).stdout.trim();
  assert.equal((await run('job', group, id)).stdout, 'waiting · for no-worker\n');
  const waiting = run('job', group, id, '--wait');
  work(t, group, ({ body }) =>
    body === 'november' ? { pages: 12 } : Promise.reject(new JobRejected('no such month')),
  );
  assert.equal((await waiting).stdout, '{"pages":12}\n');
  const failed = await run('add', group, 'smarch', '--wait');
  assert.match(failed.stderr, /the job is dead · failed attempts: 1 · no such month/);
});

const workerWith = async (scopes) =>
  resources.adopt(await clientWith(cluster, 'worker', scopes.split(' ')), (one) => one.close());

test('a message of a topic that the caller may not read looks like no message, also once it is erased', async () => {
  const group = newGroup();
  const worker = await workerWith(`queues:work:${group} messages:read:${group}`);
  const [kept, erased, own] = await Promise.all(
    ['secret', 'secret', group].map((topic) => operator.publish(topic, 'x', { acks: 3 })),
  );
  for (const { id } of [erased, own]) await operator.erase(id, { acks: 3 });
  const outcomeOf = (promise) => promise.then(JSON.stringify, ({ code, message }) => `${code} ${message}`);
  const outcomesOf = (id) =>
    Promise.all(
      [worker, ada]
        .map((client) => client.queue(group).job(id))
        .flatMap((job) => [job.status(), job.cancel()])
        .map(async (promise) => (await outcomeOf(promise)).replaceAll(id, 'ID')),
    );
  const [invented, ...foreign] = await Promise.all(['f'.repeat(64), kept.id, erased.id].map(outcomesOf));
  assert.deepEqual(foreign, [invented, invented]);
  assert.equal((await worker.queue(group).job(own.id).status()).state, 'erased');
});

test('a worker limits the depth only of topics that it may write or work on', async () => {
  const [group, other] = [newGroup(), newGroup()];
  const worker = await workerWith(`queues:work:${group} messages:read:tasks/* messages:write:${other}`);
  const define = (settings) => worker.queue(group).define(settings);
  const refuse = (settings) => assert.rejects(define(settings), { code: 'FORBIDDEN', message: /maxDepth/ });
  const topics = [group, 'tasks/lobby'];
  await refuse({ topics, maxDepth: 1 });
  await define({ topics: [group, other], maxDepth: 1 });
  await refuse({ topics });
  await define({ topics, maxDepth: null });
  await refuse({ maxDepth: 1 });

  const limited = { topics, filter: { key: 'eu' }, maxDepth: 5 };
  await operator.queue(group).define(limited);
  await define({ ...limited, maxAttempts: 2 });
  await refuse({ maxDepth: 4 });
  await refuse({ topics });
  assert.equal((await worker.queue(group).inspect()).maxDepth, 5);

  await define({ topics: [group], maxDepth: null });
  const both = await Promise.allSettled([define({ maxDepth: 1 }), define({ topics })]);
  assert.deepEqual(both.map(({ status }) => status).sort(), ['fulfilled', 'rejected']);
});
