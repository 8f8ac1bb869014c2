import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { setSchemaRequestSchema } from '@grapevine/shared/contracts/messages/message-schema.ts';
import { type PublishRequestInput, publishRequestSchema } from '@grapevine/shared/contracts/messages/publish.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { eraseHandler } from '../api/messages/erase-handler.ts';
import type { PublishOutcome } from '../publishing/publisher.ts';
import { schemaRecord } from '../views/records/schema-record.ts';
import type { ClusterNode } from './cluster-node.ts';

/** Time limit for waits, in milliseconds. */
const patienceMs = 30_000;
const started: TestNode[] = [];

interface Started {
  readonly real: TestNode;
  readonly node: ClusterNode;
  publish(request: PublishRequestInput): Promise<PublishOutcome>;
}

async function startNodes(count: number): Promise<Started[]> {
  const nodes: Started[] = [];
  while (nodes.length < count) nodes.push(await startNode(nodes[0]));
  return nodes;
}

/** Without `joins`, it is alone. */
async function startNode(joins?: Started): Promise<Started> {
  const settings = { queueBytes: 1024 * 1024, maxBodyBytes: 1_000, queues: { voters: [] } };
  const real = await TestNode.start({ name: `node-${started.length + 1}`, joins: joins?.real, settings });
  started.push(real);
  const node = real.service;
  return { real, node, publish: (request) => node.publish('ada', publishRequestSchema.parse(request)) };
}

function introduce({ node }: Started, other: Started): void {
  node.driver.applySeeds([other.node.replica.membership.self.udp]);
}

function sole(nodes: readonly Started[]): Started {
  const [first] = nodes;
  assert.ok(first !== undefined);
  return first;
}

afterEach(async () => {
  await Promise.all(started.splice(0).map((node) => node.stop()));
});

describe('a node', () => {
  it('stores messages, returns them, and lets readers wait for them', async () => {
    const { node, publish } = sole(await startNodes(1));
    const reached = node.waitFor(new Map([[node.origin, 2]]), patienceMs);
    const { results, acknowledged } = await publish({
      messages: [
        { topic: 'a', body: 'x' },
        { topic: 'b', body: 'y' },
      ],
    });
    assert.deepEqual([results.map(({ seq }) => seq), acknowledged], [[0, 1], true]);
    assert.equal(await reached, true);
    assert.equal(node.views.message(results[1]?.id ?? '')?.entry.topic, 'b');
    assert.equal(await node.waitFor(new Map([[node.origin, 3]]), 1), false);
  });

  it('appends no records without waiting for another write, as for a replay with nothing to repeat', async () => {
    const { node } = sole(await startNodes(1));
    assert.equal(await Promise.race([node.append([]), eventLoopRound('it waits')]), 0);
  });

  it('stores a message once for each key: in one batch, at the same time, and later', async () => {
    const { node, publish } = sole(await startNodes(1));
    const message = { topic: 'a', body: 'x', idempotencyKey: 'k' };
    const [batch, other] = await Promise.all([
      publish({ messages: [message, message] }),
      publish({ messages: [message] }),
    ]);
    const later = await publish({ messages: [message] });
    const all = [...batch.results, ...other.results, ...later.results];
    assert.equal(new Set(all.map(({ id }) => id)).size, 1);
    assert.deepEqual(
      all.map(({ duplicate }) => duplicate),
      [false, true, true, true],
    );
    assert.equal(node.views.count(), 1);
  });

  it('rejects oversized bodies and texts, and with them the whole batch', async () => {
    const { node, publish } = sole(await startNodes(1));
    const good = { topic: 'a', body: 'x' };
    await assert.rejects(publish({ messages: [good, { topic: 'a', body: 'x'.repeat(1_001) }] }), {
      code: 'PAYLOAD_TOO_LARGE',
    });
    // The API's schema would refuse this key before the node sees it.
    const request = publishRequestSchema.parse({ messages: [good, good] });
    request.messages[1].key = '€'.repeat(200);
    await assert.rejects(async () => node.publish('ada', request), { code: 'INVALID_ARGUMENT' });
    assert.equal(node.views.count(), 0);
  });

  it('returns the number of holders at the deadline if too few nodes have the message', async () => {
    const { publish } = sole(await startNodes(1));
    const { acknowledged, results } = await publish({ messages: [{ topic: 'a', body: 'x' }], acks: 2, timeoutMs: 20 });
    assert.deepEqual([acknowledged, results[0]?.heldBy], [false, 1]);
  });

  it('acknowledges a repeated message only if enough nodes have it, at any node', async () => {
    const first = await startNode();
    const request = { messages: [{ topic: 'a', body: 'x', idempotencyKey: 'k' }], acks: 2, timeoutMs: 20 };
    for (const repeated of [false, true]) {
      const { acknowledged, results } = await first.publish(request);
      assert.deepEqual([acknowledged, results[0]?.heldBy, results[0]?.duplicate], [false, 1, repeated]);
    }
    const second = await startNode(first);
    const patient = { ...request, timeoutMs: patienceMs };
    const once = await first.publish(patient);
    assert.deepEqual([once.acknowledged, once.results[0]?.heldBy], [true, 2]);
    const told = await first.publish({ ...request, acks: 1, timeoutMs: 0 });
    assert.deepEqual(
      [told.acknowledged, told.results[0]?.heldBy],
      [true, 2],
      'the response counts all holders, even if only one was required',
    );
    const elsewhere = await second.publish(patient);
    assert.deepEqual([elsewhere.acknowledged, elsewhere.results[0]?.heldBy], [true, 2]);
    assert.equal(elsewhere.results[0]?.id, once.results[0]?.id);
    const tooMany = await second.publish({ ...request, acks: 3 });
    assert.deepEqual([tooMany.acknowledged, tooMany.results[0]?.heldBy], [false, 2]);
  });

  it('counts only holders that reported the message as flushed', async () => {
    const nodes = await startNodes(3);
    const request = { messages: [{ topic: 'a', body: 'x' }], acks: 3, timeoutMs: patienceMs };
    const { acknowledged, results } = await sole(nodes).publish(request);
    assert.deepEqual([acknowledged, results[0]?.heldBy], [true, 3]);
    for (const { node } of nodes) assert.equal(node.views.count(), 1);
  });

  it('also counts the third node if a message is repeated that another node wrote', async () => {
    const nodes = await startNodes(3);
    const [first, second] = nodes;
    assert.ok(first !== undefined && second !== undefined);
    const request = { messages: [{ topic: 'a', body: 'x', idempotencyKey: 'k' }], acks: 3, timeoutMs: patienceMs };
    const once = await first.publish(request);
    const again = await second.publish(request);
    assert.equal(again.results[0]?.id, once.results[0]?.id);
    assert.deepEqual([again.acknowledged, again.results[0]?.heldBy], [true, 3]);
    const tooMany = await second.publish({ ...request, acks: 4, timeoutMs: 20 });
    assert.equal(tooMany.acknowledged, false);
  });

  it('applies a schema that another node has set, but not to retries of earlier messages', async () => {
    const nodes = await startNodes(2);
    const [first, second] = nodes;
    assert.ok(first !== undefined && second !== undefined);
    const early = { topic: 'orders/eu', body: '4 crates', idempotencyKey: 'k' };
    const { results } = await second.publish({ messages: [early] });
    const change = setSchemaRequestSchema.parse({
      pattern: 'orders/*',
      schema: { type: 'object' },
      acks: 2,
      timeoutMs: patienceMs,
    });
    assert.deepEqual((await first.node.schemas.set('ann', change)).heldBy, 2);
    const mismatch = { code: 'SCHEMA_MISMATCH', extensions: { pointer: '', message: 1 } };
    const bad = {
      messages: [
        { topic: 'orders/eu', body: '{}' },
        { ...early, idempotencyKey: 'l' },
      ],
    };
    for (const { node, publish } of nodes) {
      const count = node.views.count();
      await assert.rejects(publish(bad), (error: GrapevineError) => {
        assert.partialDeepStrictEqual({ ...error }, mismatch);
        return true;
      });
      assert.equal(node.views.count(), count);
      await publish({
        messages: [
          { topic: 'orders/eu', body: '{}' },
          { topic: 'orders', body: 'text' },
        ],
      });
    }
    const again = await second.publish({ messages: [early] });
    assert.deepEqual([again.results[0]?.id, again.results[0]?.duplicate], [results[0]?.id, true]);
  });

  it('contacts peers that its registry adds later', async () => {
    const alone = await startNode();
    const other = await startNode();
    introduce(alone, other);
    await until(() => other.node.members().length === 2 && alone.node.members().length === 2);
  });

  it('returns 503 if its queue is full, and loses no accepted message', async () => {
    const { node, real, publish } = sole(await startNodes(1));
    real.database.hold();
    // The next publishes exceed the queue of 1 MiB.
    const first = publish({ messages: [{ topic: 'a', body: 'first' }] });
    await until(() => node.replica.queueBytes === 0 && !node.replica.idle);
    const bodies = Array.from({ length: 2_000 }, (_, i) => `${i} `.padEnd(1_000, '.'));
    let answers = 0;
    const answered = (): void => void answers++;
    const outcomes = Promise.allSettled(
      bodies.map((body) => publish({ messages: [{ topic: 'a', body }] }).finally(answered)),
    );
    await until(() => answers > 0);
    real.database.release();
    await first;
    const refused = (await outcomes).filter((outcome) => outcome.status === 'rejected');
    assert.ok(refused.length > 0 && refused.length < bodies.length);
    for (const { reason } of refused) assert.deepEqual([reason.code, reason.retryAfterSeconds], ['OVERLOADED', 1]);
    assert.equal(node.views.count(), 1 + bodies.length - refused.length);
  });

  it('limits the writes of each author that wait for other nodes', async () => {
    const { node, publish } = sole(await startNodes(1));
    const message = { topic: 'a', body: 'x', contentType: 'text/plain', headers: {} };
    const concern = { acks: 2, timeoutMs: 30_000 };
    const waiting = Array.from({ length: 3_687 }, () => node.publish('eve', { messages: [message], ...concern }));
    const [{ id }] = (await publish({ messages: [message] })).results;
    const refusal = { code: 'RATE_LIMITED', retryAfterSeconds: 1 };
    await assert.rejects(node.publish('eve', { messages: [message], ...concern }), refusal);
    await assert.rejects(node.erase('eve', [id], concern), refusal);
    assert.equal(node.views.count(), waiting.length + 1, 'a refused write changes nothing');
    const other = await node.publish('ada', { messages: [message], acks: 2, timeoutMs: 1 });
    assert.equal(other.results[0].heldBy, 1);
    assert.equal(
      (await publish({ messages: [message] })).acknowledged,
      true,
      'a publish that does not wait for other nodes is accepted',
    );
    await Promise.all(started.splice(0).map((node) => node.stop()));
    for (const { acknowledged } of await Promise.all(waiting)) assert.equal(acknowledged, false);
  });

  it('limits the number of waiting readers, by ending the longest wait', async () => {
    const { node, publish } = sole(await startNodes(1));
    const next = new Map([[node.origin, 1]]);
    const waiting = Array.from({ length: 10_000 }, () => node.waitFor(next, 30_000));
    waiting.push(node.waitFor(next, 30_000));
    assert.equal(await waiting.shift(), false);
    await publish({ messages: [{ topic: 'a', body: 'x' }] });
    assert.deepEqual(new Set(await Promise.all(waiting)), new Set([true]));
    assert.equal(await Promise.race([node.waitFor(new Map([[node.origin, 2]]), 30_000), 'waits']), 'waits');
  });

  it('continues reads and gossip while its disk hangs, and completes waiting publishes afterwards', async () => {
    const hung = await startNode();
    await hung.publish({ messages: [{ topic: 'a', body: 'before' }] });
    hung.real.database.hold();
    const waiting = hung.publish({ messages: [{ topic: 'a', body: 'meanwhile' }] });
    await until(() => hung.real.database.waiting);
    // It responds to a new member, tracks the membership, and shows only what is flushed.
    const other = await startNode();
    introduce(other, hung);
    await until(() => other.node.views.count() === 1 && hung.node.members().length === 2);
    const page = hung.node.views.page({ topic: 'a', limit: 10, direction: 'forward' });
    assert.deepEqual(
      page.items.map(({ entry }) => Buffer.from(entry.body).toString()),
      ['before'],
    );
    assert.deepEqual(
      other.node.members().map(({ state }) => state),
      ['alive', 'alive'],
    );
    hung.real.database.release();
    await waiting;
    await until(() => other.node.views.count() === 2);
  });

  it('rejects publishes while its disk fails, and accepts them afterwards', async () => {
    const { node, real, publish } = sole(await startNodes(1));
    real.database.hold();
    const lost = publish({ messages: [{ topic: 'a', body: 'x' }] });
    const failed = assert.rejects(lost, { code: 'OUTCOME_UNKNOWN' });
    await until(() => node.replica.queueBytes === 0 && !node.replica.idle);
    real.database.fail(new Error('the disk is full'));
    await failed;
    assert.match(node.unready() ?? '', /the disk is full/);
    assert.equal(node.views.count(), 0);
    real.database.release();
    const isTaken = () =>
      publish({ messages: [{ topic: 'a', body: 'again' }] }).then(
        () => true,
        () => false,
      );
    const deadlineMs = systemClock.monotonicMs() + patienceMs;
    while (!(await isTaken())) assert.ok(systemClock.monotonicMs() < deadlineMs, 'the node did not retry the disk');
    assert.equal(node.unready(), undefined);
  });

  it('stops although a publish is still waiting for other nodes', async () => {
    const { node, publish } = sole(await startNodes(1));
    const waiting = publish({ messages: [{ topic: 'a', body: 'x' }], acks: 2, timeoutMs: 30_000 });
    await until(() => node.views.count() === 1);
    await node.stop();
    const { acknowledged, results } = await waiting;
    assert.deepEqual([acknowledged, results[0]?.heldBy], [false, 1]);
  });
});

describe('jobs', () => {
  it('cannot name another author', async () => {
    const [{ node, publish }] = await startNodes(1);
    const headers = { 'grapevine-job-author': 'somebody else' };
    const { results } = await publish({ messages: [{ topic: 'jobs', body: 'pay', headers }] });
    assert.deepEqual({ ...node.views.message(results[0].id).entry.headers }, {});
  });

  it('stay ended at every node when the message that ended them is erased', async () => {
    const [{ node, publish }, other] = await startNodes(2);
    const job = { topic: 'jobs', key: 'report', body: 'run', headers: { 'grapevine-cron': '* * * * *' } };
    const { results } = await publish({ messages: [job, { ...job, body: '', headers: {} }] });
    await node.erase('ann', [results[1].id], { acks: 1, timeoutMs: 0 });
    await until('the other node knows it', () => other.node.views.hasEnded(results[0].id, 'jobs'));
  });
});

describe('erased messages', () => {
  it('count once, for the first requester, at every node', async () => {
    const [{ node, publish }, other] = await startNodes(2);
    const { results } = await publish({ messages: ['a', 'b', 'c'].map((body) => ({ topic: 'news', body })) });
    const ids = results.map(({ id }) => id);
    await node.erase('ann', ids.slice(0, 2), { acks: 1, timeoutMs: 0 });
    await node.erase('bob', ids, { acks: 1, timeoutMs: 0 });
    await until('the other node has both erasures', () => other.node.views.erasedCounts('bob').own > 0);
    assert.deepEqual(other.node.views.erasedCounts('ann'), { all: 3, own: 2 });
    assert.deepEqual(other.node.views.erasedCounts('bob'), { all: 3, own: 1 });
  });

  it('have one record, however often and at whichever node they are erased', async () => {
    const [{ node, publish }, other] = await startNodes(2);
    const [{ id }] = (await publish({ messages: [{ topic: 'news', body: 'a' }] })).results;
    const erase = (at, acks) => at.erase('ann', [id], { acks, timeoutMs: acks > 2 ? 1 : patienceMs });
    const atOnce = await Promise.all([1, 1, 2].map((acks) => erase(node, acks)));
    const later = [await erase(other.node, 2), await erase(node, 3)];
    const entries = [node, other.node].map((one) => Number(one.head(one.origin)?.size ?? 0));
    assert.deepEqual(entries, [2, 0]);
    assert.equal(new Set([...atOnce, ...later].map(({ token }) => token)).size, 1);
    assert.deepEqual(
      [atOnce[2], ...later].map(({ acknowledged, results }) => [acknowledged, results[0].heldBy]),
      [
        [true, 2],
        [true, 2],
        [false, 2],
      ],
    );
  });
});

describe("an end user's erasure", () => {
  const ada = {
    identity: { subject: 'ada', scopes: ['messages:post'] },
    response: {},
    clock: { monotonicMs: () => 0 },
    requireCaller: () => {},
  };
  const version = (body: string, key = '~ada~k') => ({ messages: [{ topic: 'a', key, body }] });
  /** Keeps a node from erasing versions in the background, which leaves them to the other node. */
  const spare = ({ node }) => Object.assign(node.log.erasedVersions, { onDue() {} });
  const bodiesAt = ({ node }: Started) =>
    node.views
      .page({ topic: 'a', direction: 'forward', limit: 200 })
      .items.map(({ entry }) => Buffer.from(entry.body).toString());

  for (const [name, erasing] of [
    ['the node that accepted it', 0],
    ['the node that accepted the versions', 1],
  ]) {
    it(`reaches versions that were on another node only, by ${name}`, async () => {
      const nodes = [await startNode(), await startNode()];
      const [near, far] = nodes;
      spare(nodes[1 - erasing]);
      const nextMillisecond = (sinceMs = Date.now()) => until('the clock moves on', () => Date.now() > sinceMs);

      await far.publish(version('another key', '~ada~other'));
      await far.node.publish('moderator', publishRequestSchema.parse(version('moderated')));
      // More than one record erases.
      await Promise.all(Array.from({ length: 120 }, () => far.publish(version('earlier'))));
      await nextMillisecond();
      const { results } = await near.publish(version('erased'));
      await nextMillisecond();
      await far.publish(version('later'));
      await eraseHandler(near.node).erase({ ids: [results[0].id], acks: 1, timeoutMs: 0 }, ada);

      introduce(near, far);
      const left = ['another key', 'moderated', 'later'];
      await until('the versions are gone', () => nodes.every((one) => `${bodiesAt(one)}` === `${left}`));
    });
  }

  it("differs from a moderator's erasure of all versions, which reaches those of every author", async () => {
    const nodes = [await startNode(), await startNode()];
    const [near, far] = nodes;
    spare(far);
    await far.publish(version('another key', '~ada~other'));
    await far.node.publish('service', publishRequestSchema.parse(version('of a service')));
    await far.publish(version('earlier'));
    const sinceMs = Date.now();
    await until('the clock moves on', () => Date.now() > sinceMs);
    const { results } = await near.publish(version('erased'));
    const moderator = {
      identity: { subject: 'mod', scopes: ['messages:erase'] },
      response: {},
      clock: { monotonicMs: () => 0 },
      requireCaller: () => {},
    };
    await eraseHandler(near.node).erase({ ids: [results[0].id], allVersions: true, acks: 1, timeoutMs: 0 }, moderator);

    introduce(near, far);
    await until('the versions are gone', () => nodes.every((one) => `${bodiesAt(one)}` === 'another key'));
  });
});

it('checks a message against the first schema if that arrives while the publish waits', async (t) => {
  for (const write of ['publish', 'admit']) {
    const [{ node }] = await startNodes(1);
    const record = schemaRecord('operator', { pattern: 'a', version: 1, schema: { type: 'number' } });
    const { entries } = new OriginLog('other').segment([record]);
    t.mock.getter(node, 'admission', () => ({
      prepare: () => eventLoopRound().then(() => node.log.schemas.load(entries)),
      admit: () => undefined,
    }));
    const request = publishRequestSchema.parse({ messages: [{ topic: 'a', body: '"text"' }] });
    const written = write === 'publish' ? node.publish('ann', request) : node.admit('ann', request.messages[0]);
    await assert.rejects(written, { code: 'SCHEMA_MISMATCH' }, write);
  }
});
