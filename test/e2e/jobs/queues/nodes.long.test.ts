/** The work queues of real nodes, as BFFs use them. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { listDeadLetters, redrive } from '@grapevine/bff-core/cluster-client/queues/dead-letters.ts';
import type { Job } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { type GrantedScope, scopes } from '@grapevine/shared/contracts/scopes.ts';
import { until } from '../../../fixtures/until.ts';
import { names, type QueueNodes, startQueueNodes } from './queue-nodes.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

function callerWith(granted: readonly GrantedScope[] = scopes): Caller {
  return { identity: { subject: 'worker', scopes: granted } };
}
const caller = callerWith();

describe('work queues', () => {
  let cluster: QueueNodes;
  before(async () => {
    cluster = await startQueueNodes(resources);
  });

  async function publish(topic: string, ...bodies: readonly string[]): Promise<void> {
    await cluster.client.publish(caller, { messages: bodies.map((body) => ({ topic, body })) });
  }

  async function lease(group: string, count = 10, waitMs = 20_000): Promise<Job[]> {
    return (await cluster.client.call(caller, 'lease', { group, count, waitMs })).jobs;
  }

  const bodiesOf = (jobs: readonly Job[]): string[] => jobs.map(({ message }) => message.body);
  const settle = async (group: string, jobs: readonly Job[], outcome: object = { outcome: 'done' }) => {
    const settlements = jobs.map(({ receipt }) => ({ outcome: 'done', ...outcome, receipt }) as const);
    // On a busy machine, a majority of the voters may need longer than one request waits.
    const confirmed = () => cluster.client.call(caller, 'settle', { group, settlements });
    return (await until('a majority of the voters confirms', confirmed)).results;
  };

  it('deliver each message to one worker, and never again once it is settled', async () => {
    await publish('invoices', 'a', 'b', 'c');
    const [first, second] = [await lease('invoices', 2), await lease('invoices', 2)];
    assert.deepEqual([bodiesOf(first), bodiesOf(second)], [['a', 'b'], ['c']]);
    assert.deepEqual(await settle('invoices', [...first, ...second]), ['settled', 'settled', 'settled']);
    assert.deepEqual(await settle('invoices', first), ['settled', 'settled'], 'a repeated settlement is not late');
    assert.deepEqual(await lease('invoices', 1, 0), []);
  });

  it('return at most 3 MiB at a time, and leave the other jobs for the next request', async () => {
    const numbers = Array.from({ length: 20 }, (_, i) => i);
    for (const i of numbers) {
      await cluster.client.publish(caller, { messages: [{ topic: 'scans', body: `${i}`.padEnd(250_000) }], acks: 3 });
    }
    const [first, second] = [await lease('scans', 100), await lease('scans', 100)];
    assert.deepEqual([first.length, second.length], [12, 8]);
    assert.deepEqual(
      [...first, ...second].map(({ message, attempt }) => [Number(message.body), attempt]),
      numbers.map((i) => [i, 1]),
    );
    await settle('scans', [...first, ...second]);
  });

  it('wait for new messages', async () => {
    const waiting = lease('mail');
    await publish('mail', 'hello');
    const jobs = await waiting;
    assert.deepEqual(bodiesOf(jobs), ['hello']);
    await publish('mail', 'goodbye');
    const settlements = jobs.map(({ receipt }) => ({ outcome: 'done', receipt }) as const);
    const next = await cluster.client.call(caller, 'work', { group: 'mail', settlements, waitMs: 20_000 });
    assert.deepEqual([next.results, bodiesOf(next.jobs)], [['settled'], ['goodbye']]);
    await settle('mail', next.jobs);
  });

  it('repeat failed messages, and copy those that cannot succeed to the dead-letter topic', async () => {
    await publish('refunds', 'x');
    const [first] = await lease('refunds');
    assert.ok(first !== undefined);
    await settle('refunds', [first], { outcome: 'retry', reason: 'busy', delayMs: 0 });
    const { unsettled } = await cluster.client.call(caller, 'inspectGroup', { group: 'refunds', limit: 1 });
    assert.deepEqual(
      unsettled.map(({ why, attempts, reason }) => ({ why, attempts, reason })),
      [{ why: 'no-worker', attempts: 1, reason: 'busy' }],
    );
    const [second] = await lease('refunds');
    assert.ok(second !== undefined);
    assert.equal(second.attempt, 2);
    assert.ok(BigInt(second.fencingToken) > BigInt(first.fencingToken));
    assert.deepEqual(await settle('refunds', [first]), ['late']);
    assert.deepEqual(await settle('refunds', [second], { outcome: 'reject', reason: 'no such order' }), ['settled']);
    // A majority has it by now, but any node may respond.
    const firstLetter = async () => (await cluster.client.messages(caller, 'refunds.dead', { limit: 10 })).items[0];
    const letter = await until('the dead letter is shown', firstLetter);
    assert.equal(letter?.body, 'x');
    assert.deepEqual(letter.headers, {
      'grapevine-dead-group': 'refunds',
      'grapevine-dead-id': first.message.id,
      'grapevine-dead-topic': 'refunds',
      'grapevine-dead-reason': 'no such order',
      'grapevine-dead-attempts': '2',
    });
  });

  it('deliver the messages of one key in order, and say why others wait', async () => {
    const { client } = cluster;
    await client.call(caller, 'defineGroup', { group: 'audit', topics: ['orders/eu', 'orders/us'], isOrdered: true });
    const messages = [
      { topic: 'orders/eu', body: '1', key: 'k' },
      { topic: 'orders/eu', body: '2', key: 'k' },
      { topic: 'orders/us', body: '3', headers: { 'grapevine-deliver-at': '2999-01-01T00:00:00Z' } },
    ];
    const { results } = await client.publish(caller, { messages });
    const jobs = await lease('audit');
    assert.deepEqual(bodiesOf(jobs), ['1']);
    const { unsettled, inFlight, topics } = await client.call(caller, 'inspectGroup', { group: 'audit', limit: 10 });
    assert.deepEqual([inFlight, topics], [1, ['orders/eu', 'orders/us']]);
    assert.deepEqual(
      unsettled.map(({ why, behind }) => ({ why, behind })),
      [
        { why: 'in-flight', behind: undefined },
        { why: 'key', behind: results[0]?.id },
        { why: 'scheduled', behind: undefined },
      ],
    );
    await settle('audit', jobs);
    assert.deepEqual(bodiesOf(await lease('audit')), ['2']);
    await assert.rejects(client.call(caller, 'defineGroup', { group: 'audit', topics: ['orders/eu'] }), {
      code: 'GROUP_IN_USE',
    });
  });

  it('report what there is to do, can be paused, and repeat what was published since a time', async () => {
    const { client } = cluster;
    const fromMs = Date.now();
    await publish('reports', 'a', 'b', 'c');
    const [first, second] = await lease('reports', 2);
    assert.ok(first !== undefined && second !== undefined);
    await settle('reports', [first]);
    await settle('reports', [second], { outcome: 'reject' });
    await client.call(caller, 'defineGroup', { group: 'reports', isPaused: true });
    assert.deepEqual(await lease('reports', 1, 0), []);
    const { unsettled, oldestMs, ...report } = await client.call(caller, 'inspectGroup', {
      group: 'reports',
      limit: 1,
    });
    assert.deepEqual(
      [report.paused, report.depth, report.deadLetters, report.inFlight, report.next],
      [true, 1, 1, 0, null],
    );
    assert.deepEqual([unsettled[0]?.why, unsettled[0]?.publishedMs], ['paused', oldestMs]);
    await client.call(caller, 'replayGroup', { group: 'reports', fromMs });
    const page = await client.call(caller, 'inspectGroup', { group: 'reports', limit: 2 });
    assert.equal(page.depth, 3);
    const rest = await client.call(caller, 'inspectGroup', { group: 'reports', limit: 2, after: page.next ?? '' });
    assert.deepEqual([page.unsettled.length, rest.unsettled.length, rest.next], [2, 1, null]);
    await client.call(caller, 'defineGroup', { group: 'reports', isPaused: false });
    assert.deepEqual(bodiesOf(await lease('reports')), ['a', 'b', 'c']);
    // Any node responds, and some learn of the group later.
    const visible = callerWith(['queues:work:reports', 'messages:read:reports']);
    const { groups } = await until('the group is listed', async () => {
      const list = await client.call(visible, 'listGroups', { limit: 10 });
      return list.groups[0]?.depth === 3 && list;
    });
    assert.deepEqual(
      groups.map(({ group, owner }) => [group, owner]),
      [['reports', report.owner]],
    );
  });

  it('end when their group is removed, and begin again when it is defined', async () => {
    const { client } = cluster;
    await publish('old', 'a', 'b');
    const [done] = await lease('old', 1);
    assert.ok(done !== undefined);
    await settle('old', [done]);
    const waiting = assert.rejects(
      lease('old', 10).then(() => lease('old', 10)),
      { code: 'NO_GROUP' },
    );
    await client.call(caller, 'removeGroup', { group: 'old' });
    await waiting;
    await assert.rejects(client.call(caller, 'inspectGroup', { group: 'old', limit: 1 }), { code: 'NO_GROUP' });
    await assert.rejects(client.call(caller, 'removeGroup', { group: 'typo' }), { code: 'NO_GROUP' });
    await client.call(caller, 'defineGroup', { group: 'old' });
    assert.deepEqual(bodiesOf(await lease('old')), ['a', 'b']);
  });

  for (const isOrdered of [false, true]) {
    it(`repeat a job until the next message with its key, not the copy of a failed run (ordered: ${isOrdered})`, async () => {
      const { client } = cluster;
      const topic = `reports-${isOrdered}`;
      await client.call(caller, 'defineGroup', { group: topic, isOrdered });
      const headers = { 'grapevine-cron': '* * * * * *' };
      await client.publish(caller, { messages: [{ topic, key: 'daily', body: 'report', headers }] });
      const runOf = (job: Job) => job.message.headers['grapevine-run-at'];
      const [failed] = await lease(topic);
      assert.ok(failed !== undefined);
      await settle(topic, [failed], { outcome: 'reject', reason: 'no paper' });
      await until('it is published again', async () => (await redrive(client, caller, topic)).redriven === 1);

      /** Settles jobs until one is as expected. */
      const workUntil = async (isExpected: (job: Job) => boolean) => {
        await until('the expected job is delivered', async () => {
          const jobs = await lease(topic, 10, 1_000);
          if (jobs.length > 0) await settle(topic, jobs);
          return jobs.some(isExpected);
        });
      };
      await workUntil((job) => job.message.id !== failed.message.id && runOf(job) === runOf(failed));
      await workUntil((job) => job.message.id === failed.message.id);
      await client.publish(caller, { messages: [{ topic, key: 'daily', body: '' }] });
      await workUntil(({ message }) => message.body === '');
      await until('it has ended', async () => {
        await lease(topic, 1, 100);
        return (await client.call(caller, 'inspectGroup', { group: topic, limit: 1 })).depth === 0;
      });
    });
  }

  it('keep the repeated jobs of two groups apart, although they have one topic and key', async () => {
    const { client } = cluster;
    const groups = ['mail-digest', 'push-digest'];
    for (const group of groups) await client.call(caller, 'defineGroup', { group, topics: ['digests'] });
    const messages = groups.map((group) => {
      const headers = { 'grapevine-cron': '* * * * * *', 'grapevine-group': group };
      return { topic: 'digests', key: 'ada', body: group, headers };
    });
    await client.publish(caller, { messages });
    for (const group of groups) assert.deepEqual(bodiesOf(await lease(group)), [group]);
  });

  it('end a repeated job as soon as it is replaced, not at its next run', async () => {
    const { client } = cluster;
    const yearly = { topic: 'yearly', key: 'taxes', headers: { 'grapevine-cron': '0 0 29 2 *' } };
    const waiting = async () => (await client.call(caller, 'inspectGroup', { group: 'yearly', limit: 10 })).unsettled;
    const isOnly = async (id) => (await waiting()).map((message) => message.id).join() === id;
    await client.call(caller, 'defineGroup', { group: 'yearly' });
    // The owner finds the first two together, and has the second in memory when the third arrives.
    for (const bodies of [['first', 'second'], ['third']]) {
      const { results } = await client.publish(caller, { messages: bodies.map((body) => ({ ...yearly, body })) });
      await until('only the newest is left', () => isOnly(results.at(-1)?.id));
    }
  });

  it('keep the state of a topic when an old dead letter is published again, and give its job the key', async () => {
    const { client } = cluster;
    const topic = 'prices';
    const run = async (outcome) => {
      const jobs = await lease(topic);
      await settle(topic, jobs, outcome);
      return jobs.map(({ message: { key, body } }) => [key, body]);
    };
    await client.publish(caller, { messages: [{ topic, key: 'grapes', body: 'old' }] });
    await run({ outcome: 'reject', reason: 'too low' });
    await client.publish(caller, { messages: [{ topic, key: 'grapes', body: 'new' }] });
    await run();
    for (const outcome of [{ outcome: 'reject', reason: 'still too low' }, { outcome: 'done' }]) {
      const keysOfDead = async () =>
        (await listDeadLetters(client, caller, topic, { limit: 9 })).items.map(({ key }) => key);
      await until('there is a dead letter with the key', async () => (await keysOfDead()).join() === 'grapes');
      await until('it is published again', async () => (await redrive(client, caller, topic)).redriven === 1);
      assert.deepEqual(await run(outcome), [['grapes', 'old']]);
    }
    const { items } = await client.messages(caller, topic, { limit: 10, newestPerKey: true });
    assert.deepEqual(
      items.map(({ body }) => body),
      ['new'],
    );
  });

  it('deliver the next message of a key when the one that it waits for is erased', async () => {
    const { client } = cluster;
    await client.call(caller, 'defineGroup', { group: 'steps', isOrdered: true });
    const messages = ['bad', 'good'].map((body) => ({ topic: 'steps', key: 'ada', body }));
    await client.publish(caller, { messages });
    const jobs = await lease('steps');
    await settle('steps', jobs, { outcome: 'retry', reason: 'bad', delayMs: 3_600_000 });
    await until('it is erased', () => client.erase(caller, { ids: [jobs[0].message.id] }));
    assert.deepEqual(bodiesOf(await lease('steps')), ['good']);
    assert.equal((await client.call(caller, 'inspectGroup', { group: 'steps', limit: 1 })).retrying, 0);
  });

  it('deliver the next message of a key when a delayed one is erased before the owner has read it', async () => {
    const { client } = cluster;
    await client.call(caller, 'defineGroup', { group: 'reminders', isOrdered: true });
    await publish('reminders', 'other');
    await settle('reminders', await lease('reminders'));
    const headers = { 'grapevine-delay-ms': '3600000' };
    const messages = [{ topic: 'reminders', key: 'ada', body: 'late', headers }];
    const { results } = await client.publish(caller, { messages, acks: 3 });
    await until('it is erased', () => client.erase(caller, { ids: [results[0].id], acks: 3 }));
    await client.publish(caller, { messages: [{ topic: 'reminders', key: 'ada', body: 'now' }] });
    assert.deepEqual(bodiesOf(await lease('reminders')), ['now']);
  });

  it('are listed alike by all nodes, also while only the owner knows of a worker', async () => {
    await publish('drafts', 'x');
    const jobs = await lease('drafts');
    const lists = () =>
      Promise.all(
        cluster.nodes.map(async () => (await cluster.client.call(caller, 'listGroups', { limit: 100 })).groups),
      );
    const isListed = async () => (await lists()).map((groups) => groups.some(({ group }) => group === 'drafts'));
    for (let i = 0; i < 10; i++) assert.deepEqual(await isListed(), [false, false, false]);
    await settle('drafts', jobs);
    await until('it is listed', async () => (await isListed()).every(Boolean));
  });

  it('cannot read their own dead letters, which would fail again without end', async () => {
    await assert.rejects(cluster.client.call(caller, 'defineGroup', { group: 'loop', topics: ['loop', 'loop.dead'] }), {
      code: 'INVALID_ARGUMENT',
      message: 'topics: a group cannot read its own dead letters, loop.dead.',
    });
  });

  it('are closed to callers without the permissions', async () => {
    const attempt = (granted: readonly GrantedScope[]) =>
      cluster.client.call(callerWith(granted), 'lease', { group: 'invoices', waitMs: 0 });
    await assert.rejects(attempt(['messages:read']), { code: 'FORBIDDEN' });
    await assert.rejects(attempt(['queues:work:mail', 'messages:read']), { code: 'FORBIDDEN' });
    await assert.rejects(attempt(['queues:work', 'messages:read:mail']), {
      code: 'FORBIDDEN',
      message: /it needs messages:read:invoices\.$/,
    });
    await cluster.client.call(callerWith(['queues:work', 'messages:read']), 'defineGroup', {
      group: 'payroll',
      topics: ['salaries'],
    });
    await assert.rejects(cluster.client.call(callerWith(['queues:work']), 'lease', { group: 'payroll', waitMs: 0 }), {
      message: 'This caller may not read all topics of the group payroll: it needs messages:read:TOPIC for each.',
    });
    assert.deepEqual(await attempt(['queues:work:invoices', 'messages:read:invoices']), { jobs: [] });
  });

  it('let a caller define its group on a topic that it may read, also after a removal', async () => {
    const { client } = cluster;
    const printer = callerWith(['queues:work:printer', 'messages:read:tickets']);
    await assert.rejects(client.call(printer, 'defineGroup', { group: 'printer' }), { code: 'FORBIDDEN' });
    await client.call(printer, 'defineGroup', { group: 'printer', topics: ['tickets'] });
    await client.call(printer, 'removeGroup', { group: 'printer' });
    const attempt = () =>
      client.call(printer, 'lease', { group: 'printer', waitMs: 0 }).catch(({ code }) => code === 'NO_GROUP');
    await until('its workers learn of the removal', attempt);
    await assert.rejects(client.call(printer, 'defineGroup', { group: 'printer' }), { code: 'FORBIDDEN' });
    await client.call(printer, 'defineGroup', { group: 'printer', topics: ['tickets'] });
    await client.call(caller, 'defineGroup', { group: 'printer', topics: ['salaries'] });
    await assert.rejects(client.call(printer, 'defineGroup', { group: 'printer', topics: ['tickets'] }), {
      code: 'FORBIDDEN',
    });
  });

  it('reject invalid requests', async () => {
    const { client } = cluster;
    const invalid = { code: 'INVALID_ARGUMENT' };
    await assert.rejects(client.call(caller, 'lease', { group: '.grapevine/queues' }), invalid);
    await assert.rejects(client.call(caller, 'lease', { group: 'invoices', count: 0 }), invalid);
    await assert.rejects(client.call(caller, 'extend', { group: 'invoices', receipts: ['abc'] }), invalid);
    await assert.rejects(client.call(caller, 'defineGroup', { group: 'invoices', topics: [] }), invalid);
    await assert.rejects(
      client.call(caller, 'defineGroup', { group: 'spy', topics: ['.grapevine/erasures'] }),
      invalid,
    );
  });

  it('move to another node when their owner stops, and workers keep their jobs', async () => {
    const { client, nodes, family } = cluster;
    await publish('letters', 'in progress', 'open');
    const jobs = await lease('letters', 1);
    const { owner } = await client.call(caller, 'inspectGroup', { group: 'letters', limit: 1 });
    const number = names.indexOf(owner) + 1;
    assert.equal(await nodes[number - 1]?.end('SIGTERM'), 0);
    assert.deepEqual(bodiesOf(await lease('letters')), ['open'], 'the other job is not repeated');
    assert.deepEqual(await settle('letters', jobs), ['settled']);
    nodes[number - 1] = await family.start(number);
  });

  it('continue at another node when their owner dies, and only with a majority of the voters', async () => {
    const { client, nodes } = cluster;
    // The later one is settled, so the next owner cannot just continue after it.
    await publish('parcels', 'open', 'done');
    const [open, done] = await lease('parcels');
    assert.ok(done !== undefined && open !== undefined);
    assert.deepEqual(await settle('parcels', [done]), ['settled']);
    const { owner } = await client.call(caller, 'inspectGroup', { group: 'parcels', limit: 1 });
    await nodes[names.indexOf(owner)]?.end('SIGKILL');
    assert.deepEqual(bodiesOf(await lease('parcels')), ['open']);
    const next = await client.call(caller, 'inspectGroup', { group: 'parcels', limit: 1 });
    assert.notEqual(next.owner, owner);
    const { groups } = await client.call(caller, 'listGroups', { limit: 100 });
    const ofLast = groups.find((one) => one.owner !== null && ![owner, next.owner].includes(one.owner))?.group ?? '';
    await nodes[names.indexOf(next.owner)]?.end('SIGKILL');
    await assert.rejects(client.call({ ...caller }, 'lease', { group: 'parcels', waitMs: 0 }), { code: 'NO_QUORUM' });
    // The last node still owns this group, but cannot deliver its messages.
    await assert.rejects(client.call(caller, 'inspectGroup', { group: ofLast, limit: 1 }), { code: 'NO_QUORUM' });
    const now = await client.call(caller, 'listGroups', { limit: 100 });
    assert.deepEqual([...new Set(now.groups.map((one) => one.owner))], [null]);
    await publish('parcels', 'accepted all the same');
  });
});
