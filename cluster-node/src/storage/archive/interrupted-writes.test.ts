import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/telemetry/logging.ts';
import { NatsServer } from '@grapevine/test/fixtures/nats-server.ts';
import { OriginLog } from '@grapevine/test/fixtures/origin-log.ts';
import { faultKinds, Relay, randomFault } from '@grapevine/test/fixtures/relay.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { Objm } from '@nats-io/obj';
import { nodeTreeHash as hash } from '../../replication/crypto/node-tree-hash.ts';
import { Slice } from '../retention/slice.ts';
import { noWork } from '../retention/unfinished-work.ts';
import { segmentAt } from '../store/stored-log.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { ArchiveReader } from './archive-reader.ts';
import { Archiver } from './archiver.ts';
import { objectsOf } from './blocks.ts';
import { NatsArchive } from './nats-archive.ts';
import { removeOrphans } from './orphans.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const server = resources.use(await NatsServer.start());
const connection = resources.adopt(await server.connect(), (opened) => opened.close());
const { streams } = await jetstreamManager(connection);

const bodies = Array.from({ length: 256 }, (_, i) => `note ${i} `.padEnd(60, '.'));
const erased = 7;
const others = bodies.toSpliced(erased, 1);
let buckets = 0;

/** A node with one block, which reaches a bucket of its own through a relay. */
async function openNode() {
  const bucket = `b${buckets++}`;
  const relay = await Relay.start(server.address);
  const archive = new NatsArchive({ servers: [relay.address], bucket, replicas: 1, client: 'test' });
  const clock = new ManualClock();
  const { log } = await MemoryLogStore.open(hash);
  const own = new OriginLog('own');
  await log.commit([own.segment(bodies.map((body) => ({ body })))]);
  const archiver = new Archiver({
    archive,
    store: log,
    usedBytes: () => 1e12,
    ownOrigin: own.id,
    options: { maxDiskBytes: 1 },
    work: noWork,
    hash,
    clock,
    logger: createLogger({ name: 'test', level: 'silent' }),
    onDamage: (damage) => assert.fail(damage),
    onErased: () => undefined,
  });
  const eventually = (what, run) => until(what, run, 90_000);
  return {
    bucket,
    relay,
    archive,
    clock,
    name: objectsOf(log.flushed, own.id, 0)[0].name,
    settle: () =>
      eventually('the archiver has nothing left to do', async () => {
        clock.advance(5_000);
        while (await archiver.step());
        return true;
      }),
    erase: () =>
      log.maintain((batch, indexes) =>
        new Slice(batch, indexes, hash).erase(segmentAt(batch, own.id, erased), [erased]),
      ),
    removeOrphans: () => removeOrphans({ archive, data: log.flushed, hash, clock }, new AbortController().signal),
    async read() {
      const { items } = log.views.page({ topic: 'news', limit: 1_000, direction: 'forward' });
      const reader = new ArchiveReader({ archive, data: log.flushed, hash });
      const found = await eventually('the bodies can be read', () => reader.complete(items));
      assert.equal(reader.counts.objects, 1);
      return found.map(({ entry }) => Buffer.from(entry.body).toString());
    },
    async [Symbol.asyncDispose]() {
      await archive.close();
      await relay[Symbol.asyncDispose]();
    },
  };
}

async function chunksIn(bucket) {
  const { state } = await streams.info(`OBJ_${bucket}`, { subjects_filter: `$O.${bucket}.C.>` });
  const subjects = Object.keys(state.subjects ?? {});
  return Promise.all(subjects.map((subject) => streams.getMessage(`OBJ_${bucket}`, { last_by_subj: subject })));
}

async function assertOnlyErasedIsGone(node, what = '') {
  assert.deepEqual(await node.read(), others, what);
  const hasErased = (await chunksIn(node.bucket)).map((chunk) => chunk.string().includes(bodies[erased]));
  assert.deepEqual(hasErased, [false], what);
}

/** Archives a block and erases a message, with a fault in each phase. Returns whether the last fault was reached. */
async function archiveAndErase(storing, erasing) {
  await using node = await openNode();
  node.relay.inject(storing);
  await node.settle();
  if (erasing !== undefined) node.relay.inject(erasing);
  await node.erase();
  await node.settle();
  const isReached = !node.relay.isPending;
  node.relay.inject(undefined);
  await assertOnlyErasedIsGone(node, JSON.stringify({ storing, erasing }));
  return isReached;
}

/** Steps that are tried at the same time. Connecting, storing and erasing exchange about 40 chunks of bytes, and more on a busy machine. */
const stepsAtOnce = 24;
const maxSteps = 480;
/** Longer than a request may take, so that a write arrives after it has failed. */
const delayMs = 2_500;

describe('nothing is lost and erased text is gone', { concurrency: true }, () => {
  for (const kind of faultKinds) {
    test(`after a fault at any step: ${kind}`, async () => {
      const reached = new Set();
      for (let first = 0; first < maxSteps && !reached.has(false); first += stepsAtOnce) {
        const runs = Array.from({ length: stepsAtOnce }, (_, i) => archiveAndErase({ kind, skip: first + i, delayMs }));
        for (const isReached of await Promise.all(runs)) reached.add(isReached);
      }
      assert.deepEqual(reached, new Set([true, false]));
    });
  }

  test('after two random faults', async () => {
    const random = new SeededRandom(1);
    const fault = () => ({ ...randomFault(random, 20), delayMs });
    await Promise.all(Array.from({ length: 12 }, () => archiveAndErase(fault(), fault())));
  });
});

test('an object that has lost its chunks is repaired from its previous version, without what was erased', async () => {
  await using node = await openNode();
  await node.settle();
  const { bytes } = await node.archive.get(node.name);
  await jetstream(connection).publish(`$O.${node.bucket}.C.previous`, bytes);
  const { nuid } = await (await new Objm(connection).open(node.bucket)).info(node.name);
  await streams.purge(`OBJ_${node.bucket}`, { filter: `$O.${node.bucket}.C.${nuid}` });
  await node.erase();
  await node.settle();
  await node.removeOrphans();
  await assertOnlyErasedIsGone(node);
});

test('an object that has lost its chunks is stored again by a node that has the bodies', async () => {
  await using node = await openNode();
  await node.archive.put(node.name, Uint8Array.of(1), undefined);
  await streams.purge(`OBJ_${node.bucket}`, { filter: `$O.${node.bucket}.C.>` });
  await node.settle();
  assert.deepEqual(await node.read(), bodies);
});

test('an incomplete orphan stays while its write may be in progress', async () => {
  await using node = await openNode();
  await node.settle();
  await jetstream(connection).publish(`$O.${node.bucket}.C.incomplete`, 'half');
  node.clock.advance(Date.now() - node.clock.wallMs());
  await node.removeOrphans();
  assert.equal((await chunksIn(node.bucket)).length, 2);
  node.clock.advance(25 * 3_600_000);
  await node.removeOrphans();
  assert.equal((await chunksIn(node.bucket)).length, 1);
  assert.deepEqual(await node.read(), bodies);
});
