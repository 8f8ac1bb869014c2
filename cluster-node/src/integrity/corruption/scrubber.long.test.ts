import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc, type TestMessage } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { keyOwner } from '../../../../test/fixtures/key-owner.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { Pruner } from '../../reconciliation/pruning/pruner.ts';
import { postponedAfter, resumeProgress } from '../../retention/progress.ts';
import { DataCorruption } from '../../store/corruption.ts';
import type { KeyValue, Table } from '../../store/key-value.ts';
import { everything, seqKey } from '../../store/keys.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { listQuarantined } from '../../store/quarantine.ts';
import { eraseEntries } from '../../views/erasure/erasure.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { checkData } from '../fsck/fsck.ts';
import { Problems } from '../fsck/problems.ts';
import { createScrubber, segmentsOf } from './scrubber.fixture.ts';
import type { Scrubber } from './scrubber.ts';

const alice = new OriginLog('alice');
const bob = new OriginLog('bob', startHlc + 10_000n);
const segments: readonly CheckedSegment[] = [
  alice.segment(messages(70)),
  alice.segment([{ body: 'the precious one', idempotencyKey: 'k' }, { erased: true }, {}]),
  ...Array.from({ length: 6 }, (_, i) => alice.segment(messages(1 + 13 * i))),
  bob.segment(messages(5)),
  bob.segment([{ idempotencyKey: 'k' }]),
];
const precious = { origin: alice.id, seq: 70 };

function messages(count: number): TestMessage[] {
  return Array.from({ length: count }, () => ({}));
}

async function storeWith(all: readonly CheckedSegment[]): Promise<MemoryLogStore> {
  const store = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of all) await store.log.commit([segment]);
  return store;
}

/** One flipped bit of a stored value. */
function flipped(value: Uint8Array, bit: number): Uint8Array {
  return value.with(bit >>> 3, (value[bit >>> 3] ?? 0) ^ (1 << (bit & 7)));
}

function fsck(store: MemoryLogStore): string[] {
  const problems = new Problems();
  checkData(store.disk, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, problems);
  return problems.list();
}

function contents(store: MemoryLogStore, table: Table): [string, string][] {
  return [...store.disk.range(table, everything)].map(([key, value]) => [key.toHex(), value.toHex()]);
}

function pick(store: MemoryLogStore, table: Table, random: SeededRandom): KeyValue {
  const pairs = [...store.disk.range(table, everything)];
  const pair = pairs[random.below(pairs.length)];
  assert.ok(pair !== undefined);
  return pair;
}

describe('the scrub', () => {
  let store: MemoryLogStore;
  let peer: MemoryLogStore;
  let scrubber: Scrubber | undefined;

  beforeEach(async () => {
    store = await storeWith(segments);
    peer = await storeWith(segments);
  });
  afterEach(async () => {
    await scrubber?.stop();
    scrubber = undefined;
  });

  async function twoPasses(): Promise<void> {
    const { counts } = scrubber ?? assert.fail('it has not been started');
    const before = counts.passes;
    await until(() => counts.passes >= before + 2);
  }

  it('remembers repaired corruption across a restart', async () => {
    const key = seqKey(precious.origin, precious.seq);
    const value = store.disk.get('segments', key);
    await store.disk.write([{ table: 'segments', key, value: flipped(value, 8 * value.length - 1) }]);
    scrubber = createScrubber(store.log, segmentsOf(peer.log));
    assert.deepEqual(scrubber.counts.history, { records: 0, lastFoundMs: null });
    scrubber.start();
    await until(() => scrubber.counts.repaired === 1);
    const { history, found } = createScrubber(store.log).counts;
    assert.deepEqual([history.records, history.lastFoundMs > 0, found], [1, true, 0]);
  });

  it('reads a quarter as much per second while the node commits', async () => {
    const pausesWith = async (commits: () => number): Promise<number> => {
      let pausedMs = 0;
      const setTimer = (run, ms) => {
        // More passes may follow before the test notices.
        if ((scrubber?.counts.passes ?? 0) < 2) pausedMs += ms;
        return systemClock.setTimer(run, 0);
      };
      const options = { bytesPerSecond: 1024 ** 2, passMs: 0, pauseMs: 1 };
      scrubber = createScrubber(store.log, undefined, { options, commits, clock: { ...systemClock, setTimer } });
      scrubber.start();
      await twoPasses();
      await scrubber.stop();
      return pausedMs;
    };
    let commits = 0;
    const idle = await pausesWith(() => 0);
    // Many commits per second, however long this machine takes between two pauses.
    const busy = await pausesWith(() => ++commits * 1_000_000);
    assert.ok(busy > 3 * idle, `found pauses of ${idle} ms and ${busy} ms`);
  });

  /** Starts a scrub that pauses for a second or more after each segment. `skip` ends the present pause. */
  function startPaced(passMs: number) {
    const clock = new ManualClock();
    let pauseMs: number | undefined;
    const setTimer = (run, ms) => {
      pauseMs = ms;
      return clock.setTimer(run, ms);
    };
    const options = { bytesPerSecond: 16 * 1024, passMs, pauseMs: 1 };
    const monotonicMs = () => clock.monotonicMs();
    scrubber = createScrubber(store.log, segmentsOf(peer.log), {
      options,
      clock: { ...systemClock, monotonicMs, setTimer },
    });
    scrubber.start();
    const nextPause = () => until('the scrub pauses', () => pauseMs);
    const skip = async () => {
      const ms = await nextPause();
      pauseMs = undefined;
      clock.advance(Math.ceil(ms));
    };
    const startMs = monotonicMs();
    return { nextPause, skip, elapsedMs: () => monotonicMs() - startMs };
  }

  it('spreads a pass over passMs, unless its rate needs longer', async () => {
    const durationOf = async (passMs: number): Promise<number> => {
      const { nextPause, skip, elapsedMs } = startPaced(passMs);
      while ((await nextPause()) && scrubber.counts.passes === 0) await skip();
      await scrubber.stop();
      return elapsedMs();
    };
    const [fastest, short, hour] = [await durationOf(0), await durationOf(1_000), await durationOf(3_600_000)];
    assert.ok(fastest > 10_000 && fastest < 300_000, `found ${fastest} ms`);
    assert.equal(short, fastest);
    assert.ok(hour >= 3_600_000 && hour < 3_600_000 + fastest, `found ${hour} ms`);
  });

  it('spends the time of a pass on stored entries, and not on pruned ones', async () => {
    const writer = new OriginLog('pruned');
    const old = Array.from({ length: 12 }, () => writer.segment(messages(256)));
    store = await storeWith([...old, ...Array.from({ length: 20 }, () => writer.segment(messages(64)))]);
    await store.log.maintain((batch, indexes) => {
      for (const { segment } of old) {
        const seqs = segment.records.map((_, i) => segment.firstSeq + i);
        eraseEntries(batch, indexes, nodeTreeHash, segment, seqs);
      }
    });
    const clock = new ManualClock();
    const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
    const common = { includes: () => true };
    const pruner = new Pruner({ afterMs: 1, store: store.log, common, checks, clock, onCorruption: assert.fail });
    for (let round = 0; round < 2; round++, clock.advance(1)) while (await pruner.slice(true));

    const { nextPause, skip, elapsedMs } = startPaced(36_000_000);
    const pauses = [];
    while (pauses.push(await nextPause()) && scrubber.counts.passes === 0) await skip();
    assert.ok(Math.max(...pauses) < 7_200_000, `found a pause of ${Math.max(...pauses)} ms`);
    assert.ok(elapsedMs() > 35_999_000, `found ${elapsedMs()} ms`);
  });

  it('repairs what a reader found corrupted while it rests within a pass', async () => {
    const { nextPause, skip, elapsedMs } = startPaced(30 * 86_400_000);
    while ((await nextPause()) < 3_600_000) await skip();
    const beforeMs = elapsedMs();
    const key = seqKey(precious.origin, precious.seq);
    const value = store.disk.get('segments', key);
    await store.disk.write([{ table: 'segments', key, value: flipped(value, 8 * value.length - 1) }]);
    scrubber.suspect(new DataCorruption('a flipped bit', precious));
    await until(() => scrubber.counts.repaired === 1);
    assert.equal(elapsedMs(), beforeMs);
  });

  it('ends its pass although a log grows faster than it is checked', async () => {
    const writer = new OriginLog('fast');
    await store.log.commit([writer.segment([{}])]);
    const verify = (head) => {
      // The limit ends a pass that follows the log.
      if (head.origin === writer.id && writer.size < 200) void store.log.commit([writer.segment([{}, {}])]);
      return nodeHeadVerifier.verify(head);
    };
    const options = { bytesPerSecond: 1024 ** 3, passMs: 0, pauseMs: 3_600_000 };
    scrubber = createScrubber(store.log, undefined, { options, checks: { hash: nodeTreeHash, verifier: { verify } } });
    scrubber.start();
    await until(() => scrubber?.counts.passes === 1);
    assert.equal(writer.size, 3);
  });

  it('continues a long pass after a restart, and begins the next one at the start', async () => {
    const clock = new ManualClock();
    const checked = [];
    const run = async (isEnough) => {
      const enough = Promise.withResolvers();
      const verify = (head) => {
        checked.push(`${head.origin}/${head.size}`);
        clock.advance(60_000);
        if (isEnough()) enough.resolve(scrubber?.stop());
        return nodeHeadVerifier.verify(head);
      };
      scrubber = createScrubber(store.log, undefined, {
        clock,
        options: { bytesPerSecond: 1024 ** 3, passMs: 0, pauseMs: 0 },
        checks: { hash: nodeTreeHash, verifier: { verify } },
      });
      scrubber.start();
      await enough.promise;
    };
    await run(() => checked.length === 7);
    await run(() => checked.length === segments.length + 2);
    const all = segments.map(({ segment }) => segment).toSorted((a, b) => a.origin.localeCompare(b.origin));
    const names = all.map(({ origin, head }) => `${origin}/${head.size}`);
    assert.deepEqual(checked, [...names.slice(0, 7), ...names.slice(6), names[0]]);
  });

  it('finds no corruption in sound data with erased entries', async () => {
    scrubber = createScrubber(store.log);
    scrubber.start();
    await twoPasses();
    const { quarantined, found, treeNodes } = scrubber.counts;
    assert.deepEqual({ quarantined, found, treeNodes }, { quarantined: 0, found: 0, treeNodes: 0 });
    assert.deepEqual(contents(store, 'tiles'), contents(peer, 'tiles'));
  });

  it('quarantines a segment with any flipped bit and restores it from a peer', async () => {
    const random = new SeededRandom(3);
    const sound = contents(store, 'segments');
    scrubber = createScrubber(store.log, segmentsOf(peer.log));
    scrubber.start();
    for (let round = 1; round <= 40; round++) {
      const [key, value] = pick(store, 'segments', random);
      const bit = random.below(value.length * 8);
      await store.disk.write([{ table: 'segments', key, value: flipped(value, bit) }]);
      await until(() => scrubber?.counts.repaired === round);
      assert.deepEqual(contents(store, 'segments'), sound, `bit ${bit} of ${key.toHex()}`);
    }
    await until(() => scrubber?.counts.quarantined === 0);
    assert.deepEqual(fsck(store), []);
  });

  it('corrects tree nodes after any flipped bit or lost tile', async () => {
    const random = new SeededRandom(4);
    const sound = contents(store, 'tiles');
    scrubber = createScrubber(store.log);
    scrubber.start();
    for (let round = 0; round < 40; round++) {
      const [key, value] = pick(store, 'tiles', random);
      const corruptedTile = round % 4 === 3 ? undefined : flipped(value, random.below(value.length * 8));
      await store.disk.write([{ table: 'tiles', key, value: corruptedTile }]);
      await twoPasses();
      assert.deepEqual(contents(store, 'tiles'), sound, key.toHex());
    }
    assert.equal(scrubber.counts.found, 0, 'no segment was quarantined');
  });

  it('tells a corrupted segment from a corrupted tree when both exist', async () => {
    const random = new SeededRandom(5);
    const sound = [contents(store, 'tiles'), contents(store, 'segments')];
    scrubber = createScrubber(store.log, segmentsOf(peer.log));
    scrubber.start();
    for (let round = 0; round < 20; round++) {
      for (const table of ['tiles', 'segments'] as const) {
        const [key, value] = pick(store, table, random);
        await store.disk.write([{ table, key, value: flipped(value, random.below(value.length * 8)) }]);
      }
      await twoPasses();
      await until(() => scrubber?.counts.quarantined === 0);
      await twoPasses();
      assert.deepEqual([contents(store, 'tiles'), contents(store, 'segments')], sound, `round ${round}`);
    }
    assert.ok(scrubber.counts.found <= 20, 'no sound segment was quarantined');
  });

  it('repairs a range of several lost segments', async () => {
    const sound = contents(store, 'segments');
    for (const seq of [70, 73, 74]) {
      await store.disk.write([{ table: 'segments', key: seqKey(alice.id, seq), value: undefined }]);
    }
    scrubber = createScrubber(store.log, segmentsOf(peer.log));
    scrubber.start();
    await until(() => scrubber?.counts.repaired === 3);
    assert.deepEqual(contents(store, 'segments'), sound);
    assert.deepEqual(fsck(store), []);
  });

  it('keeps a segment that no peer has in quarantine and does not serve it, also after a restart', async () => {
    const key = seqKey(alice.id, 70);
    const value = store.disk.get('segments', key) ?? assert.fail();
    const wrong = flipped(value, value.length * 8 - 3);
    await store.disk.write([{ table: 'segments', key, value: wrong }]);
    scrubber = createScrubber(store.log);
    scrubber.start();
    await until(() => scrubber?.counts.quarantined === 1);
    await scrubber.stop();
    for (const { log } of [store, await store.crash()]) {
      const { views } = log;
      assert.throws(() => views.entry(precious.origin, precious.seq), DataCorruption);
      assert.throws(() => views.page({ topic: 'news', limit: 100, direction: 'forward' }), DataCorruption);
      assert.throws(() => views.since(new Map([[alice.id, 70]]), new Set(), 10), DataCorruption);
      assert.throws(() => keyOwner(views, 'ann', 'k'), DataCorruption);
      assert.deepEqual(log.segmentsFrom(alice.id, 70, 1e9), []);
      assert.equal(log.segmentsFrom(alice.id, 0, 1e9).length, 1, 'segments before it are served');
      assert.equal(log.segmentsFrom(alice.id, 73, 1e9).length, 6, 'segments after it are served');
      const [record] = listQuarantined(log.flushed);
      assert.deepEqual([record?.firstSeq, record?.endSeq, record?.bytes.toHex()], [70, 73, wrong.toHex()]);
    }
  });

  it('pauses after a failure, also while reported corruption waits', async (t) => {
    await store.disk.write([{ table: 'segments', key: seqKey(alice.id, 70), value: undefined }]);
    const write = t.mock.method(store.disk, 'write', () => Promise.reject(new Error('The disk is full.')));
    const clock = new ManualClock();
    let failures = 0;
    // The limit ends a loop that never pauses.
    const logger = { warn() {}, error: () => ++failures === 100 && scrubber.stop() };
    scrubber = createScrubber(store.log, segmentsOf(peer.log), { clock, logger });
    scrubber.suspect(new DataCorruption('a lost segment', precious));
    scrubber.start();
    await until(() => failures > 0);
    assert.equal(failures, 1);
    write.mock.restore();
    clock.advance(1_000);
    await until(() => scrubber.counts.repaired === 1);
  });

  for (const [where, firstSeq, wrong] of [
    ['inside itself', 70, 71],
    ['inside the one before', 73, 72],
    ['beyond the end of its log', 208, 464],
  ]) {
    for (const finder of ['a pass', 'a reader']) {
      it(`repairs a segment whose key lies ${where}, if ${finder} finds it`, async () => {
        const sound = contents(store, 'segments');
        const key = seqKey(alice.id, firstSeq);
        await store.disk.write([
          { table: 'segments', key: seqKey(alice.id, wrong), value: store.disk.get('segments', key) },
          { table: 'segments', key, value: undefined },
        ]);
        scrubber = createScrubber(store.log, segmentsOf(peer.log));
        if (finder === 'a reader')
          scrubber.suspect(new DataCorruption('a wrong key', { origin: alice.id, seq: wrong }));
        scrubber.start();
        await twoPasses();
        assert.deepEqual(fsck(store), []);
        assert.deepEqual(contents(store, 'segments'), sound);
      });
    }
  }

  it('repairs a range whose record in the quarantine cannot be read', async () => {
    const key = seqKey(alice.id, 70);
    await store.disk.write([
      { table: 'segments', key, value: undefined },
      { table: 'quarantine', key, value: Uint8Array.of(1) },
      { table: 'quarantine', key: seqKey(alice.id, 0), value: Uint8Array.of(1) },
    ]);
    scrubber = createScrubber(store.log, segmentsOf(peer.log));
    scrubber.suspect(new DataCorruption('a lost segment', precious));
    scrubber.start();
    await until(() => scrubber.counts.repaired === 1);
    assert.deepEqual(fsck(store), []);
  });

  it('keeps a duplicate hidden while its first message is in quarantine, also after a restart', async () => {
    await store.disk.write([{ table: 'segments', key: seqKey(alice.id, 70), value: undefined }]);
    scrubber = createScrubber(store.log);
    scrubber.start();
    await until(() => scrubber.counts.quarantined === 1);
    await scrubber.stop();
    store = await store.crash();
    scrubber = createScrubber(store.log);
    scrubber.suspect(new DataCorruption('look up its key', { origin: bob.id, seq: 5 }));
    scrubber.start();
    await twoPasses();
    assert.deepEqual(contents(store, 'hidden'), contents(peer, 'hidden'));
  });

  it('rejects every copy that does not match the log', async () => {
    const key = seqKey(alice.id, 70);
    const value = store.disk.get('segments', key) ?? assert.fail();
    const other = new OriginLog('alice');
    other.segment(messages(70));
    const branch = other.segment([{ body: 'another story' }, {}, {}]).segment.bytes;
    const forgeries = [branch, flipped(value, 1000), segments[0]?.segment.bytes ?? branch, Uint8Array.of(1)];
    let offered = 0;
    await store.disk.write([{ table: 'segments', key, value: undefined }]);
    scrubber = createScrubber(store.log, async function* () {
      for (const bytes of forgeries) yield { peer: 'liar', bytes };
      offered += 1;
    });
    scrubber.start();
    await until(() => offered >= 2);
    assert.equal(scrubber.counts.quarantined, 1);
    assert.ok(scrubber.counts.refused >= forgeries.length);
    assert.equal(store.disk.get('segments', key), undefined);
  });

  it('prefers a copy without erased entries', async () => {
    const [key, whole] = [seqKey(alice.id, 0), segments[0]?.segment.bytes ?? assert.fail()];
    const other = new OriginLog('alice');
    const partial = other.segment(messages(70).map((message, i) => (i === 3 ? { erased: true } : message))).segment
      .bytes;
    await store.disk.write([{ table: 'segments', key, value: undefined }]);
    scrubber = createScrubber(store.log, async function* () {
      for (const bytes of [partial, whole]) yield { peer: 'peer', bytes };
    });
    scrubber.start();
    await until(() => scrubber?.counts.repaired === 1);
    assert.deepEqual(store.disk.get('segments', key), whole);
  });

  it('immediately checks data that a reader found corrupted', async () => {
    scrubber = createScrubber(store.log, segmentsOf(peer.log));
    const key = seqKey(alice.id, 70);
    const value = store.disk.get('segments', key) ?? assert.fail();
    await store.disk.write([{ table: 'segments', key, value: flipped(value, value.length * 8 - 3) }]);
    try {
      store.log.views.entry(alice.id, 72);
      assert.fail('corrupted data was returned');
    } catch (error) {
      assert.ok(error instanceof DataCorruption);
      scrubber.suspect(error);
    }
    scrubber.start();
    await until(() => scrubber?.counts.repaired === 1);
    assert.equal(scrubber.counts.passes, 0);
    assert.equal(store.log.views.entry(alice.id, 72)?.entry.seq, 72);
  });

  it('assigns an idempotency key to the right message when its first message is repaired', async () => {
    const own = new OriginLog('carol', startHlc + 20_000n);
    const late = own.segment([{ idempotencyKey: 'k' }, { idempotencyKey: 'new' }]);
    await store.disk.write([{ table: 'segments', key: seqKey(alice.id, 70), value: undefined }]);
    await peer.log.commit([late]);
    await store.log.commit([late]);
    scrubber = createScrubber(store.log, segmentsOf(peer.log));
    scrubber.start();
    await until(() => scrubber?.counts.repaired === 1);
    assert.deepEqual(store.log.views.topic('news'), peer.log.views.topic('news'));
    assert.equal(keyOwner(store.log.views, 'ann', 'k')?.entry.origin, alice.id);
    assert.deepEqual(fsck(store), []);
  });
});

describe('a repair from a peer that has already erased some bodies', () => {
  it('stores the erased form and updates the views', async () => {
    const [store, peer] = [await storeWith(segments), await storeWith(segments)];
    const [topics, lost] = [['news', 'more'], new OriginLog('erin', startHlc - 5_000n)];
    const first = lost.segment([...topics.map((topic) => ({ topic })), { topic: 'news', idempotencyKey: 'k' }]);
    for (const { log } of [store, peer]) await log.commit([first]);
    await peer.log.maintain((batch, indexes) => {
      eraseEntries(batch, indexes, nodeTreeHash, first.segment, [1, 2]);
    });
    await store.disk.write([{ table: 'segments', key: seqKey(lost.id, 0), value: undefined }]);
    const scrubber = createScrubber(store.log, segmentsOf(peer.log));
    scrubber.start();
    await until(() => scrubber.counts.repaired === 1);
    await scrubber.stop();
    for (const table of ['topics', 'postings', 'hidden', 'segments'] as const) {
      assert.deepEqual(contents(store, table), contents(peer, table), table);
    }
    assert.deepEqual(fsck(store), []);
  });
});

describe('a repair from a peer that has not erased the bodies yet', () => {
  it('restores the bodies and shows them in the views', async () => {
    const [store, peer] = [await storeWith(segments), await storeWith(segments)];
    const returned = new OriginLog('erin', startHlc - 5_000n);
    const first = returned.segment([{ topic: 'news' }, { topic: 'more' }, { topic: 'news', idempotencyKey: 'k' }]);
    for (const { log } of [store, peer]) await log.commit([first]);
    await store.log.maintain((batch, indexes) => {
      eraseEntries(batch, indexes, nodeTreeHash, first.segment, [1, 2]);
      resumeProgress(batch, new Uint8Array(32), 0);
    });
    await store.disk.write([{ table: 'segments', key: seqKey(returned.id, 0), value: undefined }]);
    const scrubber = createScrubber(store.log, segmentsOf(peer.log));
    scrubber.start();
    await until(() => scrubber.counts.repaired === 1);
    await scrubber.stop();
    for (const table of ['topics', 'postings', 'hidden', 'segments'] as const) {
      assert.deepEqual(contents(store, table), contents(peer, table), table);
    }
    const postponed = [{ origin: returned.id, firstSeq: 0, untilMs: 0 }];
    assert.deepEqual([...postponedAfter(store.disk, undefined)], postponed, 'retention checks them again');
    assert.deepEqual(fsck(store), []);
  });
});

describe('a log with a quarantined range', () => {
  it('keeps the tree that its head names, and accepts new segments', async () => {
    const writer = new OriginLog('dave');
    const first = writer.segment(messages(3));
    const store = await storeWith([first]);
    await store.disk.write([{ table: 'segments', key: seqKey(writer.id, 0), value: undefined }]);
    const next = writer.segment(messages(4));
    await store.log.commit([next]);
    const root = rootAt(store.log.tree(writer.id), nodeTreeHash, 7);
    assert.deepEqual(root.toHex(), writer.root().toHex());
    assert.equal(store.log.views.entry(writer.id, 4)?.entry.seq, 4);
  });
});
