/** Cancelling, postponing and single dead letters through the gateway, and the manual's recipes for jobs. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { after, before, test } from 'node:test';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { Outcome, Queues } from '@grapevine/bff-service/generated/grapevine/v1/queues_pb.ts';
import {
  connect,
  type Grapevine,
  JobCancelled,
  JobPostponed,
  JobRejected,
  RetryLater,
} from '@grapevine/client/connect.ts';
import { runCommand } from '../../../cli/src/commands/command.fixture.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { tokenOf } from '../auth/revocation/credentials.ts';
import { request } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { grapevine } from '../command.ts';
import { recipesIn, runRecipe } from '../recipes.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let operator: Grapevine;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  // No lease is extended during a test, so workers can learn of a cancellation only by waiting for it.
  const environment = { GRAPEVINE_NODE__QUEUES__LEASE_MS: '600000' };
  cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 1, environment }), stopCluster);
  operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) => one.close());
});

const newGroup = () => randomUUID();
const command = (...words) => grapevine('queue', ...words, '--data-dir', cluster.dataDir);

async function endUserOf(topic) {
  const token = await tokenOf(cluster.dataDir, 'ada', { scope: `messages:read:${topic} messages:post:${topic}` });
  return resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());
}

/** Works on a queue until the end of the test. */
function work(t, queue, handle, options = {}) {
  const stop = new AbortController();
  const working = queue.work(handle, { ...options, signal: stop.signal });
  t.after(() => {
    stop.abort();
    return working;
  });
}

test('a cancelled job that waits never runs, and one that is done stays so', async (t) => {
  const group = newGroup();
  const queue = operator.queue(group);
  const cancelled = await queue.add('cancelled');
  const repeated = await operator.publish(group, 'repeated', { cron: '* * * * * *' });
  const kept = await queue.add('kept', { priority: 'low' });
  const waiting = assert.rejects(cancelled.result(), { name: 'JobFailed', state: 'cancelled' });
  assert.deepEqual([await cancelled.cancel(), await cancelled.cancel()], [true, true]);
  await waiting;
  assert.equal((await command('cancel', group, repeated.id)).stdout, 'The job is cancelled.\n');
  const ran = [];
  work(t, queue, ({ body }) => ran.push(body));
  await kept.result();
  assert.deepEqual([ran, await kept.cancel(), (await queue.inspect()).depth], [['kept'], false, 0]);
});

test('cancelling aborts the signal of a running job, and the next one with its key follows', async (t) => {
  const queue = operator.queue(newGroup());
  await queue.define({ ordered: true });
  const [first, second] = [await queue.add('hangs', { key: 'k' }), await queue.add('next', { key: 'k' })];
  const started = Promise.withResolvers();
  const handle = async ({ body, signal }) => {
    if (body !== 'hangs') return body;
    started.resolve(signal);
    await once(signal, 'abort');
    return 'ignored';
  };
  work(t, queue, handle);
  const signal = await started.promise;
  assert.equal(await first.cancel(), true);
  await until('the signal is aborted', () => signal.aborted);
  assert.ok(signal.reason instanceof JobCancelled);
  assert.deepEqual([await second.result(), (await first.status()).state], ['next', 'cancelled']);
});

test('a postponed job uses no attempt, and one that hangs dies of its timeout', async (t) => {
  const queue = operator.queue(newGroup());
  await queue.define({ maxAttempts: 1 });
  const attempts = [];
  const errors = [];
  const handle = ({ attempt }) => {
    if (attempts.push(attempt) < 3) throw new JobPostponed('closed', 10);
    return new Promise(() => undefined);
  };
  work(t, queue, handle, { timeoutMs: 20, onError: ({ name }) => errors.push(name) });
  const reason = 'the job took longer than its timeout of 20 ms';
  await assert.rejects((await queue.add('job')).result(), { state: 'dead', reason });
  assert.deepEqual([attempts, errors], [[1, 1, 1], ['JobTimedOut']]);
});

test('a Work stream postpones a job, and hears of its cancellation', async (t) => {
  const group = newGroup();
  const job = await operator.queue(group).add('job');
  const sessionManager = new Http2SessionManager(cluster.gateway);
  t.after(() => sessionManager.abort());
  const queues = createClient(Queues, createGrpcTransport({ baseUrl: cluster.gateway, sessionManager }));
  const options = { headers: { authorization: `Bearer ${cluster.tokens.operator}` } };
  const requests = new PassThrough({ objectMode: true });
  requests.write({ group, credits: 1, reportCancellations: true });
  const jobs = [];
  const heard = [];
  for await (const { job: delivered, cancellations } of queues.work(requests, options)) {
    if (heard.push(...cancellations) > 0 && !requests.writableEnded) requests.end();
    if (delivered === undefined) continue;
    const postponed = { receipt: delivered.receipt, outcome: Outcome.RETRY, delayMs: 0, postpone: true };
    if (jobs.push(delivered) === 1) requests.write({ settlements: [postponed], credits: 1 });
    else assert.equal((await queues.cancelJob({ group, id: job.id }, options)).job.state, 'cancelled');
  }
  assert.deepEqual([jobs.map(({ attempt }) => attempt), heard.map(({ id }) => id)], [[1, 1], [job.id]]);
  assert.ok(heard[0].fencingToken > jobs[1].fencingToken);
  const settlements = [{ receipt: jobs[1].receipt, postpone: true }];
  await assert.rejects(queues.settle({ group, settlements }, options), /only with OUTCOME_RETRY/);
});

test('single dead letters are repeated or discarded, each once, and the others stay', async (t) => {
  const group = newGroup();
  const queue = operator.queue(group);
  let isBroken = true;
  const ran = [];
  work(t, queue, ({ body }) => {
    if (isBroken) throw new JobRejected('broken');
    ran.push(body);
    return `${body} is done`;
  });
  const bodies = ['stays', 'library', 'command', 'discarded', 'discarded by command', 'wanted twice'];
  for (const body of bodies) await assert.rejects((await queue.add(body)).result(), { state: 'dead' });
  isBroken = false;
  const { deadLetters } = await queue.deadLetters();
  assert.deepEqual(
    deadLetters.map(({ text, reason }) => [text, reason]),
    bodies.map((body) => [body, 'broken']),
  );
  const ids = deadLetters.map(({ id }) => id);

  assert.equal(await (await queue.redrive(ids[1])).result(), 'library is done');
  assert.match((await command('redrive', group, ids[2])).stdout, /^Published it once more, as [0-9a-f]{64}/);
  await queue.discard(ids[3]);
  assert.equal((await command('discard', group, ids[4])).stdout, 'Discarded the dead letter.\n');
  const url = `${cluster.gateway}/mobile/v1/queues/${group}/dead-letters/${ids[5]}/redrive`;
  const twice = await Promise.all([1, 2].map(() => request(url, { token: cluster.tokens.operator, json: {} })));
  assert.match(
    twice
      .map(({ status }) => status)
      .toSorted()
      .join(),
    /^200,40[49]$/,
  );
  for (const id of [ids[1], ids[3], deadLetters[0].originalId]) {
    await assert.rejects(queue.redrive(id), { code: 'NOT_FOUND' });
  }

  await until('the repeated jobs are done', async () => (await queue.inspect()).depth === 0);
  assert.deepEqual(ran.toSorted(), ['command', 'library', 'wanted twice']);
  assert.deepEqual((await queue.deadLetters()).deadLetters, deadLetters.slice(0, 1));
});

test('the recipes of the guide print what it shows, with the scopes that it names', async () => {
  const recipes = [
    'docs/how-to/job-recipes.md#request-and-reply',
    'docs/how-to/job-recipes.md#commands-for-one-entity-in-order',
    'docs/how-to/job-recipes.md#two-steps-with-a-compensation',
  ].flatMap((section) => recipesIn(section));
  assert.equal(recipes.length, 3);
  for (const recipe of recipes) assert.equal(await runRecipe(cluster, recipe.code), recipe.output);
});

test('a group that is ordered across authors runs one job of a key at a time, whoever wrote it', async (t) => {
  const group = newGroup();
  const queue = operator.queue(group);
  const [ada, bob] = await Promise.all(
    ['ada', 'bob'].map(async (name) => {
      const token = await tokenOf(cluster.dataDir, name, { scope: `messages:post:${group}` });
      return resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close()).queue(group);
    }),
  );
  await queue.define({ ordered: true });
  // It holds up no job of its key, and is not replaced by those of end users.
  const cron = await operator.publish(group, 'yearly', { key: 'B2', cron: '0 0 1 1 *' });
  const jobs = [];
  for (const author of [ada, bob, queue]) jobs.push(await author.add('first', { key: 'A1' }));
  const other = await bob.add('other', { key: 'B2' });
  // Jobs that only wait do not keep the order from changing.
  assert.match((await command('define', group, '--order-across-authors')).stdout, /each key, across authors/);

  const runs = [];
  const paid = Promise.withResolvers();
  t.after(paid.resolve);
  const book = async ({ author, key }) => {
    runs.push(`${author} ${key}`);
    if (key === 'A1' && author === 'ada') await paid.promise;
    if (key === 'A1' && author === 'bob') throw new JobRejected('no card');
  };
  work(t, queue, book, { concurrency: 10 });
  await other.result();
  for (const job of jobs.slice(1)) assert.equal((await job.status()).why, 'key');
  assert.deepEqual(runs.toSorted(), ['ada A1', 'bob B2']);
  await assert.rejects(queue.define({ orderAcrossAuthors: false }), { code: 'GROUP_IN_USE' });
  await queue.define({ ordered: true });
  paid.resolve();
  await jobs[2].result();
  await command('redrive', group);
  await until('the dead letter has run again', () => runs.length === 5);
  assert.deepEqual(runs.slice(2), ['bob A1', 'operator A1', 'bob A1']);
  assert.equal((await queue.job(cron.id).status()).state, 'waiting');
});

test('every API defines and shows the order across authors, which implies an order and ends with it', async () => {
  const token = cluster.tokens.operator;
  const name = newGroup();
  const rest = (json) => request(`${cluster.gateway}/mobile/v1/queues/${name}`, { method: 'PATCH', token, json });
  const orderIn = ({ ordered, orderAcrossAuthors, maxInFlight }) => [ordered, orderAcrossAuthors, maxInFlight];
  assert.deepEqual(orderIn((await rest({ orderAcrossAuthors: true, maxInFlight: 7 })).body), [true, true, 7]);
  assert.deepEqual(orderIn((await rest({ ordered: false })).body), [false, false, 7]);
  assert.equal((await rest({ ordered: false, orderAcrossAuthors: true })).body.code, 'INVALID_ARGUMENT');
  const query = `mutation { defineQueueGroup(name: "${name}", orderAcrossAuthors: true) { ordered orderAcrossAuthors maxInFlight } }`;
  const { body } = await request(`${cluster.gateway}/web/graphql`, { token, json: { query } });
  assert.deepEqual(orderIn(body.data.defineQueueGroup), [true, true, 7]);
  const inspect = () => request(`${cluster.gateway}/grapevine.v1.Queues/Inspect`, { token, json: { group: name } });
  assert.deepEqual(orderIn((await inspect()).body), [true, true, 7]);
  await operator.queue(name).define({ orderAcrossAuthors: false });
  assert.deepEqual(orderIn((await inspect()).body), [true, false, 7]);
});

test('every API sets, shows and ends the lease time of a group', async () => {
  const token = cluster.tokens.operator;
  const name = newGroup();
  const send = async (path, json, method) => (await request(cluster.gateway + path, { method, token, json })).body;
  const rest = (json) => send(`/mobile/v1/queues/${name}`, json, 'PATCH');
  const graphql = (given) =>
    send('/web/graphql', { query: `mutation { group: defineQueueGroup(name: "${name}" ${given}) { leaseMs } }` });
  const ways = [
    (leaseMs) => rest({ leaseMs }),
    (leaseMs) => graphql(`leaseMs: ${leaseMs}`),
    (leaseMs) => operator.queue(name).define({ leaseMs }),
    (leaseMs) => operate(['define', name, leaseMs === null ? '--no-lease-ms' : `--lease-ms=${leaseMs}`]),
  ];
  for (const define of ways) {
    for (const leaseMs of [4_000, null]) {
      await define(leaseMs);
      const shown = [
        await rest({}),
        (await graphql('')).data.group,
        await send('/grapevine.v1.Queues/Inspect', { group: name }),
      ];
      for (const group of shown) assert.equal(group.leaseMs ?? null, leaseMs, String(define));
    }
  }
  for (const leaseMs of [2_999, 3_600_001]) assert.equal((await rest({ leaseMs })).code, 'INVALID_ARGUMENT');
});

test('an end user erases one job of an ordered group, and the earlier one with its key stays', async () => {
  const group = newGroup();
  await operator.queue(group).define({ ordered: true });
  const ada = await endUserOf(group);
  const first = await ada.publish(group, 'one', { key: 'chat' });
  const second = await ada.publish(group, 'two', { key: 'chat' });
  await ada.erase(second.id);
  assert.equal((await ada.message(first.id)).body, 'one');
});

test('the library and the command erase all pages of one topic, with the scope for it', async () => {
  const [topic, other] = [newGroup(), newGroup()];
  await Promise.all([other, ...Array(101).fill(topic)].map((name) => operator.publish(name, 'text')));
  const ada = await endUserOf(topic);
  await assert.rejects(ada.eraseTopic(topic), { code: 'NOT_FOUND' });
  await assert.rejects(operator.eraseTopic('*'), { code: 'INVALID_TOPIC' });
  assert.deepEqual(
    [await operator.eraseTopic(topic), await operator.eraseTopic(topic)],
    [{ count: 101 }, { count: 0 }],
  );
  await operator.publish(`${other}/below`, 'text');
  const target = ['--url', cluster.gateway, '--token', cluster.tokens.operator];
  assert.equal((await runCommand(['erase', '--topic', other, '--yes', ...target])).stdout, 'Erased one message.\n');
});

/** Like `command`, in this process. */
const operate = (words, terminal) =>
  runCommand(['queue', ...words, '--url', cluster.gateway, '--token', cluster.tokens.operator], terminal);
const jsonOf = async (...words) => JSON.parse((await operate([...words, '--json'])).stdout);
const graphql = async (query) =>
  (await request(`${cluster.gateway}/web/graphql`, { token: cluster.tokens.operator, json: { query } })).body;

/** Publishes dead letters as a node would. Returns their ids. */
function addLetters(group, reasons) {
  const headers = (reason) => ({ 'grapevine-dead-group': group, 'grapevine-dead-reason': reason });
  const add = async (reason) => (await operator.publish(`${group}.dead`, reason, { headers: headers(reason) })).id;
  return Promise.all(reasons.map(add));
}

test('a job keeps the stacks of its first ten attempts and its last, until it is erased', async (t) => {
  const group = newGroup();
  const queue = operator.queue(group);
  await queue.define({ maxAttempts: 12 });
  const job = await queue.add('jammed');
  work(t, queue, function print({ attempt }) {
    throw new RetryLater(`jam ${attempt}`, 0);
  });
  await assert.rejects(job.result(), { state: 'dead', reason: 'jam 12' });
  const attempts = await until('the last stack is stored', async () => {
    const found = await jsonOf('stacks', group, job.id);
    return found[0]?.attempt === 12 && found;
  });
  assert.deepEqual(
    attempts.map(({ attempt }) => attempt).sort((a, b) => a - b),
    [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12],
  );
  assert.match((await operate(['stacks', group, job.id])).stdout, /^Attempt 12 .* in operator:\n.*jam 12\n +at print /);
  assert.match((await operate(['show', group])).stdout, /100 % of the attempts failed in the last minute \(12\)/);
  assert.doesNotMatch(JSON.stringify([await job.status(), await operator.messages(`${group}.dead`)]), /at print/);
  await operator.erase(job.id);
  assert.deepEqual(await jsonOf('stacks', group, job.id), []);
});

test('an attempt keeps one stack of whole characters, however often its settlement is sent', async () => {
  const group = newGroup();
  const job = await operator.queue(group).add('jammed');
  const call = async (method, json) => {
    const url = `${cluster.gateway}/grapevine.v1.Queues/${method}`;
    return (await request(url, { token: cluster.tokens.operator, json: { group, ...json } })).body;
  };
  const [{ receipt }] = (await call('Lease', { count: 1, waitMs: 20_000 })).jobs;
  const [reason, stack] = [200, 4_000].map((length) => `${'€'.repeat(length - 1)}🍇`);
  const settlements = Array.from({ length: 30 }, () => ({ receipt, outcome: 'OUTCOME_REJECT', reason, stack }));
  await Promise.all([call('Settle', { settlements }), call('Settle', { settlements })]);
  await call('Settle', { settlements });
  const stored = await jsonOf('stacks', group, job.id);
  assert.equal(stored.length, 1);
  assert.equal(stored[0].stack, `${'€'.repeat(3_999)}\uFFFD`);
});

test('finished jobs are listed newest first, page by page', async (t) => {
  const group = newGroup();
  const queue = operator.queue(group);
  const cancelled = await queue.add('cancelled');
  await cancelled.cancel();
  work(t, queue, ({ body }) => (body === 'bad' ? Promise.reject(new JobRejected('no')) : body.repeat(100)));
  await operator.publish(group, 'keeps no result');
  const done = await queue.add('good');
  await done.result();
  const dead = await queue.add('bad');
  await assert.rejects(dead.result());
  assert.deepEqual(
    (await jsonOf('finished', group)).map(({ id, state, reason, resultStart }) => [id, state, reason ?? resultStart]),
    [
      [dead.id, 'dead', 'no'],
      [done.id, 'done', `"${'good'.repeat(100)}`.slice(0, 200)],
      [cancelled.id, 'cancelled', null],
    ],
  );
  const page = async (more) =>
    (await graphql(`{ finishedJobs(group: "${group}", ${more}) { nodes { id } pageInfo { endCursor } } }`)).data
      .finishedJobs;
  const { endCursor } = (await page('first: 2')).pageInfo;
  assert.deepEqual((await page(`after: "${endCursor}"`)).nodes, [{ id: cancelled.id }]);
});

test('dead letters are cleared by reason, by ids or all, but none that came after they were counted', async () => {
  const group = newGroup();
  const queue = operator.queue(group);
  await queue.define({});
  const missing = Array.from({ length: 105 }, (_, i) => `there is no order ${i}`);
  const ids = await addLetters(group, ['status 503', 'status 503', 'status 404', 'no ink', ...missing]);
  const { snapshot, ...summary } = await jsonOf('reasons', group);
  const counts = ({ reasons }) => reasons.map(({ count, pattern }) => `${count} ${pattern}`);
  assert.deepEqual(counts(summary), ['105 there is no order #', '2 status 503', '1 status 404', '1 no ink']);
  await addLetters(group, ['there is no order 999']);

  const redrive = ['redrive', group, '--reason', 'there is no order 5', '--snapshot', snapshot];
  assert.match((await operate(redrive)).stderr, /add --yes to redrive 105 dead letters/);
  assert.equal((await operate([...redrive, '--yes'])).stdout, 'Redrove 105 dead letters.\n');
  assert.equal((await queue.inspect()).depth, 105);
  const partly = await operate(['discard', group, ids[2], ids[3], ids[4]]);
  assert.deepEqual([partly.code, partly.stdout], [1, 'Discarded 2 dead letters.\n']);
  assert.deepEqual(counts(await jsonOf('reasons', group)), ['2 status 503', '1 there is no order #']);

  assert.equal((await operate(['discard', group, '--all', '--snapshot', snapshot, '--yes'])).code, 0);
  assert.deepEqual(counts(await jsonOf('reasons', group)), ['1 there is no order #']);
  assert.equal((await operate(['discard', group, '--all', '--yes'])).stdout, 'Discarded one dead letter.\n');
  assert.equal((await operate(['reasons', group])).stdout, 'There are no dead letters.\n');
});

test('a selection of dead letters that is unclear or invalid is refused', async () => {
  const id = 'a'.repeat(64);
  for (const words of [[], [id, '--all'], ['--all', '--reason', 'x'], [id, '--snapshot', 'x'], [id, 'b']]) {
    assert.equal((await operate(['discard', 'jobs', ...words])).code, 64, words.join(' '));
  }
  for (const [query, code] of [
    ['{ deadLetterIds(group: "jobs", snapshot: "s~a~b") { ids } }', 'INVALID_CURSOR'],
    ['{ finishedJobs(group: "jobs", after: "x") { nodes { id } } }', 'INVALID_CURSOR'],
    ['mutation { discardDeadLettersById(group: "jobs", ids: []) { count } }', 'INVALID_ARGUMENT'],
  ]) {
    assert.equal((await graphql(query)).errors[0].extensions.code, code, query);
  }
});
