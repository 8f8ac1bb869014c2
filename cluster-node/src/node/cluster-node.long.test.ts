import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'node:test';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { setSchemaRequestSchema } from '@grapevine/shared/contracts/messages/message-schema.ts';
import { type PublishRequestInput, publishRequestSchema } from '@grapevine/shared/contracts/messages/publish.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { eraseHandler } from '../api/messages/erase-handler.ts';
import { running } from '../background/scheduler.fixture.ts';
import { createRepairs, createScrubber } from '../integrity/damage/scrubber.fixture.ts';
import { idleForkWatch } from '../integrity/forks/fork-watch.fixture.ts';
import type { PublishOutcome } from '../publishing/publisher.ts';
import { AheadVerifier } from '../replication/crypto/ahead-verifier.ts';
import { signerFromKey } from '../replication/crypto/ed25519.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import type { SegmentSource } from '../replication/peers/catch-up-stream.ts';
import { MemoryNetwork } from '../replication/transport/memory-transport.fixture.ts';
import { SealedTransport } from '../replication/transport/sealed-transport.ts';
import { CleartextOpener, CleartextSealer } from '../replication/wire/cleartext.ts';
import type { Address } from '../replication/wire/messages.ts';
import { spokenVersions } from '../replication/wire/version.ts';
import { localBodies } from '../storage/archive/bodies.ts';
import { versionEraser } from '../storage/lifecycle/retention/version-eraser.ts';
import { MemoryLogStore } from '../storage/views/memory-log-store.fixture.ts';
import { schemaRecord } from '../storage/views/records/schema-record.ts';
import { ClusterNode } from './cluster-node.ts';

const maxDatagramBytes = 1_400;
/** Time limit for waits, in milliseconds. */
const patienceMs = 10_000;
const log = createLogger({ name: 'test', level: 'silent' });
const started: ClusterNode[] = [];
const stores = new Map<number, MemoryLogStore>();

interface TestNode {
  readonly node: ClusterNode;
  readonly store: MemoryLogStore;
  publish(request: PublishRequestInput): Promise<PublishOutcome>;
}

/** Streams the segments in the store of `peer`. */
const segments: SegmentSource = async function* (peer, { origins, since }) {
  const log = stores.get(peer.http.port)?.log;
  for (const origin of origins) yield log?.segmentsFrom(origin, since.get(origin) ?? 0, Number.POSITIVE_INFINITY) ?? [];
};

/** Nodes with in-memory stores and an in-memory network, in real time. */
async function startNodes(count: number): Promise<TestNode[]> {
  const network = new MemoryNetwork();
  const addresses = Array.from({ length: count }, (_, i): Address => ({ host: '127.0.0.1', port: i + 1 }));
  return Promise.all(addresses.map((address, i) => startNode(network, address, addresses.toSpliced(i, 1))));
}

async function startNode(network: MemoryNetwork, address: Address, seeds: readonly Address[]): Promise<TestNode> {
  const random = new SeededRandom(address.port);
  const signer = signerFromKey(random.bytes(32));
  const store = await MemoryLogStore.open(nodeTreeHash);
  stores.set(address.port, store);
  const { origin } = signer;
  const node = new ClusterNode({
    options: {
      self: {
        name: `node-${address.port}`,
        origin,
        bootEpoch: 1,
        incarnation: 0,
        heartbeat: 0,
        state: 'alive',
        versions: spokenVersions,
        udp: address,
        http: address,
        tls: false,
        catchingUp: false,
      },
      seeds,
      intervalMs: 20,
      fanout: 2,
      pushes: true,
      maxDatagramBytes,
      seedsOnly: false,
      expectsPeers: false,
      suspectAfterMs: 2_000,
      deadAfterMs: 10_000,
      forgetAfterMs: 3_600_000,
      queueBytes: 1024 * 1024,
      catchUpBytes: 16 * 1024,
      smallestRetentionMs: Number.POSITIVE_INFINITY,
    },
    ports: { hash: nodeTreeHash, signer, random },
    verifier: new AheadVerifier(),
    segments,
    store: store.log,
    views: store.log.views,
    schemas: store.log.schemas,
    revocations: store.log.revocations,
    bodies: localBodies,
    integrity: () => ({
      scrubber: createScrubber(store.log),
      repairs: createRepairs(store.log),
      forks: idleForkWatch(store.log),
    }),
    transport: new SealedTransport({
      transport: network.open(address),
      sealer: new CleartextSealer(origin),
      opener: new CleartextOpener(origin),
      maxDatagramBytes,
    }),
    clock: systemClock,
    logger: log,
    raiseBootEpoch: () => {},
    maxBodyBytes: 1_000,
    voters: [],
  });
  started.push(node);
  const publish = (request: PublishRequestInput) => node.publish('ada', publishRequestSchema.parse(request));
  return { node, store, publish };
}

function sole(nodes: readonly TestNode[]): TestNode {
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
    const reached = node.waitFor(new Map([[node.origin, 2]]), 5_000);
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
    const network = new MemoryNetwork();
    const [a, b] = [1, 2].map((port): Address => ({ host: '127.0.0.1', port }));
    assert.ok(a !== undefined && b !== undefined);
    const first = await startNode(network, a, []);
    const request = { messages: [{ topic: 'a', body: 'x', idempotencyKey: 'k' }], acks: 2, timeoutMs: 20 };
    for (const repeated of [false, true]) {
      const { acknowledged, results } = await first.publish(request);
      assert.deepEqual([acknowledged, results[0]?.heldBy, results[0]?.duplicate], [false, 1, repeated]);
    }
    const second = await startNode(network, b, [a]);
    await untilReady(second.node);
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
    await Promise.all(nodes.map(({ node }) => untilReady(node)));
    const { acknowledged, results } = await sole(nodes).publish({ messages: [{ topic: 'a', body: 'x' }], acks: 3 });
    assert.deepEqual([acknowledged, results[0]?.heldBy], [true, 3]);
    for (const { node } of nodes) assert.equal(node.views.count(), 1);
  });

  it('also counts the third node if a message is repeated that another node wrote', async () => {
    const nodes = await startNodes(3);
    await Promise.all(nodes.map(({ node }) => untilReady(node)));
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
    await Promise.all(nodes.map(({ node }) => untilReady(node)));
    const [first, second] = nodes;
    assert.ok(first !== undefined && second !== undefined);
    const early = { topic: 'orders/eu', body: '4 crates', idempotencyKey: 'k' };
    const { results } = await second.publish({ messages: [early] });
    const change = setSchemaRequestSchema.parse({ pattern: 'orders/*', schema: { type: 'object' }, acks: 2 });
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
    const network = new MemoryNetwork();
    const [a, b] = [1, 2].map((port): Address => ({ host: '127.0.0.1', port }));
    assert.ok(a !== undefined && b !== undefined);
    const alone = await startNode(network, a, []);
    const other = await startNode(network, b, []);
    alone.node.driver.applySeeds([b]);
    await until(() => other.node.members().length === 2 && alone.node.members().length === 2);
  });

  it('returns 503 if its queue is full, and loses no accepted message', async () => {
    const { node, store, publish } = sole(await startNodes(1));
    store.disk.hold();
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
    store.disk.release();
    await first;
    const refused = (await outcomes).filter((outcome) => outcome.status === 'rejected');
    assert.ok(refused.length > 0 && refused.length < bodies.length);
    for (const { reason } of refused) assert.deepEqual([reason.code, reason.retryAfterSeconds], ['OVERLOADED', 1]);
    assert.equal(node.views.count(), 1 + bodies.length - refused.length);
  });

  it('limits the number of publishes that wait for other nodes', async () => {
    const { publish } = sole(await startNodes(1));
    const message = { topic: 'a', body: 'x' };
    const waiting = Array.from({ length: 4_096 }, () => publish({ messages: [message], acks: 2, timeoutMs: 30_000 }));
    await publish({ messages: [message] });
    await assert.rejects(publish({ messages: [message], acks: 2 }), { code: 'OVERLOADED', retryAfterSeconds: 1 });
    assert.equal(
      (await publish({ messages: [message] })).acknowledged,
      true,
      'a publish that does not wait for other nodes is accepted',
    );
    await Promise.all(started.splice(0).map((node) => node.stop()));
    for (const { acknowledged } of await Promise.all(waiting)) assert.equal(acknowledged, false);
  });

  it('limits the number of waiting readers, and responds to others immediately', async () => {
    const { node, publish } = sole(await startNodes(1));
    const next = new Map([[node.origin, 1]]);
    const waiting = Array.from({ length: 10_000 }, () => node.waitFor(next, 30_000));
    assert.equal(await node.waitFor(next, 30_000), false);
    await publish({ messages: [{ topic: 'a', body: 'x' }] });
    assert.deepEqual(new Set(await Promise.all(waiting)), new Set([true]));
    assert.equal(await Promise.race([node.waitFor(new Map([[node.origin, 2]]), 30_000), 'waits']), 'waits');
  });

  it('continues reads and gossip while its disk hangs, and completes waiting publishes afterwards', async () => {
    const network = new MemoryNetwork();
    const [a, b] = [1, 2].map((port): Address => ({ host: '127.0.0.1', port }));
    assert.ok(a !== undefined && b !== undefined);
    const hung = await startNode(network, a, []);
    await hung.publish({ messages: [{ topic: 'a', body: 'before' }] });
    hung.store.disk.hold();
    const waiting = hung.publish({ messages: [{ topic: 'a', body: 'meanwhile' }] });
    await until(() => hung.store.disk.waiting);
    // It responds to a new member, tracks the membership, and shows only what is flushed.
    const other = await startNode(network, b, [a]);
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
    hung.store.disk.release();
    await waiting;
    await until(() => other.node.views.count() === 2);
  });

  it('rejects publishes while its disk fails, and accepts them afterwards', async () => {
    const { node, store, publish } = sole(await startNodes(1));
    store.disk.hold();
    const lost = publish({ messages: [{ topic: 'a', body: 'x' }] });
    const failed = assert.rejects(lost, { code: 'OUTCOME_UNKNOWN' });
    await until(() => node.replica.queueBytes === 0 && !node.replica.idle);
    store.disk.fail(new Error('the disk is full'));
    await failed;
    assert.match(node.unready() ?? '', /the disk is full/);
    assert.equal(node.views.count(), 0);
    store.disk.release();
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

async function untilReady(node: ClusterNode): Promise<void> {
  await until(() => node.unready() === undefined);
}

describe('jobs', () => {
  it('cannot name another author', async () => {
    const [{ node, publish }] = await startNodes(1);
    const headers = { 'grapevine-job-author': 'somebody else' };
    const { results } = await publish({ messages: [{ topic: 'jobs', body: 'pay', headers }] });
    assert.deepEqual({ ...node.views.message(results[0].id).entry.headers }, {});
  });

  it('stay ended at every node when the message that ended them is erased', async () => {
    const [{ node, publish }, other] = await startNodes(2);
    await until('the node accepts writes', () => node.unready() === undefined);
    const job = { topic: 'jobs', key: 'report', body: 'run', headers: { 'grapevine-cron': '* * * * *' } };
    const { results } = await publish({ messages: [job, { ...job, body: '', headers: {} }] });
    await node.erase('ann', [results[1].id], { acks: 1, timeoutMs: 0 });
    await until('the other node knows it', () => other.node.views.hasEnded(results[0].id, 'jobs'));
  });
});

describe('erased messages', () => {
  it('count once, for the first requester, at every node', async () => {
    const [{ node, publish }, other] = await startNodes(2);
    await until('the node accepts writes', () => node.unready() === undefined);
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
    await Promise.all([node, other.node].map(untilReady));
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
  const ada = { identity: { subject: 'ada', scopes: ['messages:post'] }, response: {} };
  const version = (body: string, key = '~ada~k') => ({ messages: [{ topic: 'a', key, body }] });
  const bodiesAt = ({ node }: TestNode) =>
    node.views
      .page({ topic: 'a', direction: 'forward', limit: 200 })
      .items.map(({ entry }) => Buffer.from(entry.body).toString());

  for (const [name, erasing] of [
    ['the node that accepted it', 0],
    ['the node that accepted the versions', 1],
  ]) {
    it(`reaches versions that were on another node only, by ${name}`, async (context) => {
      const network = new MemoryNetwork();
      const addresses = [1, 2].map((port): Address => ({ host: '127.0.0.1', port }));
      const nodes = await Promise.all(addresses.map((address) => startNode(network, address, [])));
      const [near, far] = nodes;
      const eraser = running(versionEraser(nodes[erasing].node, nodes[erasing].store.log.erasedVersions));
      context.after(() => eraser.stop());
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

      near.node.driver.applySeeds([addresses[1]]);
      const left = ['another key', 'moderated', 'later'];
      await until('the versions are gone', () => nodes.every((one) => `${bodiesAt(one)}` === `${left}`));
    });
  }

  it("differs from a moderator's erasure of all versions, which reaches those of every author", async (context) => {
    const network = new MemoryNetwork();
    const addresses = [1, 2].map((port): Address => ({ host: '127.0.0.1', port }));
    const nodes = await Promise.all(addresses.map((address) => startNode(network, address, [])));
    const [near, far] = nodes;
    const eraser = running(versionEraser(near.node, near.store.log.erasedVersions));
    context.after(() => eraser.stop());
    await far.publish(version('another key', '~ada~other'));
    await far.node.publish('service', publishRequestSchema.parse(version('of a service')));
    await far.publish(version('earlier'));
    const sinceMs = Date.now();
    await until('the clock moves on', () => Date.now() > sinceMs);
    const { results } = await near.publish(version('erased'));
    const moderator = { identity: { subject: 'mod', scopes: ['messages:erase'] }, response: {} };
    await eraseHandler(near.node).erase({ ids: [results[0].id], allVersions: true, acks: 1, timeoutMs: 0 }, moderator);

    near.node.driver.applySeeds([addresses[1]]);
    await until('the versions are gone', () => nodes.every((one) => `${bodiesAt(one)}` === 'another key'));
  });
});

it('checks a message against the first schema if that arrives while the publish waits', async () => {
  for (const write of ['publish', 'admit']) {
    const [{ node, store }] = await startNodes(1);
    await until(() => node.unready() === undefined);
    const record = schemaRecord('operator', { pattern: 'a', version: 1, schema: { type: 'number' } });
    const { entries } = new OriginLog('other').segment([record]);
    node.admission = {
      prepare: () => eventLoopRound().then(() => store.log.schemas.load(entries)),
      admit: () => undefined,
    };
    const request = publishRequestSchema.parse({ messages: [{ topic: 'a', body: '"text"' }] });
    const written = write === 'publish' ? node.publish('ann', request) : node.admit('ann', request.messages[0]);
    await assert.rejects(written, { code: 'SCHEMA_MISMATCH' }, write);
  }
});
