import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import type { Fork, Member } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { verifyConsistency } from '@grapevine/shared/merkle/verify.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, type TestMessage } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { running } from '../../background/scheduler.fixture.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { DataCorruption } from '../../store/corruption.ts';
import { everything } from '../../store/keys.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { createForkWatch, historyOf } from './fork-watch.fixture.ts';
import type { ForkWatch, PeerHistory } from './fork-watch.ts';
import { headFromJson } from './signed-head.ts';

const counters = { bootEpoch: 1, incarnation: 0, heartbeat: 1, messages: 0, versions: { lowest: 1, highest: 1 } };
const peer: Member = {
  name: 'node-2',
  origin: 'b'.repeat(32),
  http: 'http://127.0.0.1:9',
  udp: '127.0.0.1:9',
  state: 'alive',
  ...counters,
};

function messages(count: number, body?: string): TestMessage[] {
  return Array.from({ length: count }, () => (body === undefined ? {} : { body }));
}

async function storeWith(segments: readonly CheckedSegment[]): Promise<MemoryLogStore> {
  const store = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of segments) await store.log.commit([segment]);
  return store;
}

/** The log of `alice` after a restored backup: `common` entries, then segments with this body. */
function branch(common: number, further: number, body: string): CheckedSegment[] {
  const alice = new OriginLog('alice');
  return [alice.segment(messages(common)), ...Array.from({ length: further }, () => alice.segment(messages(3, body)))];
}

describe('the fork watch', () => {
  let own: MemoryLogStore;
  let watch: ForkWatch;
  let history: PeerHistory;
  let reported: Fork[];
  let corruption: DataCorruption[];

  beforeEach(async () => {
    own = await storeWith(branch(40, 5, 'one story'));
    reported = [];
    corruption = [];
    const node = {
      members: () => [peer],
      onFork: (fork: Fork) => void reported.push(fork),
      onCorruption: (one: DataCorruption) => void corruption.push(one),
    };
    watch = createForkWatch(own.log, node, () => history);
  });
  const schedulers = [];
  const start = (one) => schedulers.push(running(one));
  const stop = () => Promise.all(schedulers.splice(0).map((one) => one.stop()));
  afterEach(stop);

  it('finds a fork although another log cannot be compared, and ends none that it could not compare', async () => {
    const bob = new OriginLog('bob');
    const ofBob = [bob.segment(messages(3)), bob.segment(messages(3))];
    await own.log.commit(ofBob.slice(0, 1));
    const sound = historyOf((await storeWith([...ofBob, ...branch(40, 2, 'another story')])).log);
    const pruned = { peaks: () => Promise.reject(new GrapevineError('PRUNED', 'These entries have been pruned.')) };
    for (const treeOf of [(origin) => (origin === bob.id ? pruned : sound.treeOf(origin)), () => pruned]) {
      history = { ...sound, treeOf };
      await assert.rejects(watch.compareWith(peer), { code: 'PRUNED' });
      assert.equal(reported.length, 1);
      assert.equal(watch.counts.open, 1);
    }
  });

  it('reports its own corruption although an earlier log cannot be compared', async () => {
    const bob = new OriginLog('bob');
    const ofBob = [bob.segment(messages(3)), bob.segment(messages(3))];
    await own.log.commit(ofBob.slice(0, 1));
    const sound = historyOf((await storeWith([...ofBob, ...branch(40, 8, 'one story')])).log);
    const errors = [
      new GrapevineError('PRUNED', 'These entries have been pruned.'),
      new DataCorruption('A tile is wrong.'),
    ];
    history = {
      ...sound,
      treeOf() {
        throw errors.shift();
      },
    };
    await assert.rejects(watch.compareWith(peer), DataCorruption);
  });

  it('does not report equal, longer or shorter logs as forks', async () => {
    for (const [common, further] of [
      [40, 5],
      [40, 9],
      [40, 0],
      [40, 1],
    ] as const) {
      history = historyOf((await storeWith(branch(common, further, 'one story'))).log);
      assert.deepEqual(await watch.compareWith(peer), []);
    }
    history = historyOf((await storeWith([])).log);
    assert.deepEqual(await watch.compareWith(peer), []);
    assert.deepEqual(watch.list(), []);
  });

  for (const [what, change] of [
    ['is no JSON', (text) => text.slice(1)],
    ['does not match its key', (text) => text.replace('"seq":40', '"seq":41')],
  ]) {
    it(`finds a fork again whose record ${what}`, async () => {
      history = historyOf((await storeWith(branch(40, 5, 'another'))).log);
      await watch.compareWith(peer);
      const [[key, value]] = own.disk.range('forks', everything);
      await own.disk.write([{ table: 'forks', key, value: Buffer.from(change(Buffer.from(value).toString())) }]);
      start(watch);
      await watch.compareWith(peer);
      assert.deepEqual(
        watch.list().map(({ seq, endedMs }) => [seq, endedMs]),
        [[40, null]],
      );
    });
  }

  it('notices soon that a fork was resolved, however many peers there are', async () => {
    const equal = historyOf(own.log);
    let other = historyOf((await storeWith(branch(40, 5, 'another'))).log);
    const others = Array.from({ length: 50 }, (_, i) => ({ ...peer, name: `node-${i + 3}` }));
    const compared: string[] = [];
    const busy = createForkWatch(own.log, { members: () => [peer, ...others] }, ({ name }) => {
      compared.push(name);
      return name === peer.name ? other : equal;
    });
    start(busy);
    await until('each peer was compared once', () => compared.length > others.length);
    assert.equal(busy.counts.open, 1);
    other = equal;
    await until('there was another comparison', () => compared.length > others.length + 1);
    await stop();
    assert.equal(busy.counts.open, 0);
  });

  for (const [name, further] of [
    ['the same size', 5],
    ['a longer log', 8],
    ['a shorter log', 2],
  ] as const) {
    it(`locates a fork in ${name}, with evidence that anyone can verify`, async () => {
      history = historyOf((await storeWith(branch(40, further, 'another'))).log);
      const [found] = await watch.compareWith(peer);
      assert.equal(found?.seq, 40);
      const [fork] = watch.list();
      assert.ok(fork !== undefined);
      assert.deepEqual(
        [fork.seq, fork.size, fork.peer, fork.endedMs],
        [40, Math.min(55, 40 + 3 * further), 'node-2', null],
      );
      for (const { head, root, path } of [fork.own, fork.other]) {
        assert.ok(nodeHeadVerifier.verify(headFromJson(head)));
        const [fromRoot, toRoot] = [Uint8Array.fromHex(root), Uint8Array.fromHex(head.root)];
        const hashes = path.map((hash) => Uint8Array.fromHex(hash));
        const [from, to]: number[] = [fork.size, head.size];
        assert.ok(
          verifyConsistency({ hash: nodeTreeHash, from: from ?? 0, to: to ?? 0, path: hashes, fromRoot, toRoot }),
        );
      }
      assert.notEqual(fork.own.root, fork.other.root);
      assert.notEqual(fork.own.id, fork.other.id);
      assert.equal(watch.counts.open, 1);
    });
  }

  it('keeps the first evidence, and records when a fork is resolved and when it is open again', async () => {
    const forked = historyOf((await storeWith(branch(40, 5, 'another'))).log);
    history = forked;
    await watch.compareWith(peer);
    const [first] = watch.list();
    await watch.compareWith(peer);
    assert.deepEqual([watch.list().length, watch.counts.found, watch.list()[0]?.foundMs], [1, 1, first?.foundMs]);
    assert.equal(reported.length, 2, 'each sighting is reported, for retries');
    history = historyOf(own.log);
    await watch.compareWith(peer);
    assert.deepEqual([typeof watch.list()[0]?.endedMs, watch.counts.open], ['number', 0]);
    history = forked;
    await watch.compareWith(peer);
    assert.deepEqual([watch.list().length, watch.list()[0]?.endedMs, watch.counts.open], [1, null, 1]);
    assert.deepEqual(createForkWatch((await own.crash()).log, { members: () => [] }, () => history).list().length, 1);
  });

  it('ends a fork once its peer is removed from the cluster, but not while it is only down', async () => {
    const down = historyOf((await storeWith(branch(41, 5, 'a third'))).log);
    history = historyOf((await storeWith(branch(40, 5, 'another'))).log);
    await watch.compareWith(peer);
    history = down;
    await watch.compareWith({ ...peer, name: 'node-3' });
    const alone = createForkWatch(own.log, { members: () => [], roster: { names: ['node-3'] } }, () => history);
    start(alone);
    assert.equal(alone.counts.open, 2);
    await until('a fork has ended', () => alone.counts.open < 2);
    assert.deepEqual(
      alone.list().map((fork) => [fork.peer, fork.endedMs === null]),
      [
        ['node-3', true],
        ['node-2', false],
      ],
    );
  });

  it('continues with an open fork while the database is closed', async (t) => {
    history = historyOf((await storeWith(branch(40, 5, 'another'))).log);
    await watch.compareWith(peer);
    start(watch);
    const range = t.mock.method(own.disk, 'range', () => {
      throw new GrapevineError('UNAVAILABLE', 'The database is closed.');
    });
    await until('it has tried to read', () => range.mock.callCount() > 0);
    await stop();
  });

  it('rejects a peer that cannot prove its tree', async () => {
    const other = await storeWith(branch(40, 8, 'another'));
    const honest = historyOf(other.log);
    const isRefused = (error: unknown) => error instanceof GrapevineError && error.code === 'UPSTREAM_FAILED';
    const tree = honest.treeOf(new OriginLog('alice').id);
    const lies: PeerHistory[] = [
      { ...honest, treeOf: () => ({ ...tree, consistency: async () => [] }) },
      { ...honest, treeOf: () => ({ ...tree, below: async () => new Uint8Array(256) }) },
      {
        ...honest,
        heads: async () => {
          const { heads } = await honest.heads();
          return { heads: heads.map((head) => ({ ...head, root: '0'.repeat(64), size: 55 })) };
        },
      },
    ];
    for (const lie of lies) {
      history = lie;
      await assert.rejects(watch.compareWith(peer), isRefused);
    }
    assert.deepEqual(watch.list(), []);
  });

  it('does not report corruption on either side as a fork', async () => {
    const sound = await storeWith(branch(40, 8, 'one story'));
    const corruptedPeer = await storeWith(branch(40, 8, 'one story'));
    for (const [key, value] of [...corruptedPeer.disk.range('tiles', everything)]) {
      await corruptedPeer.disk.write([{ table: 'tiles', key, value: value.map((byte) => byte ^ 1) }]);
    }
    history = historyOf(corruptedPeer.log);
    await assert.rejects(watch.compareWith(peer), GrapevineError);
    history = historyOf(sound.log);
    for (const [key, value] of [...own.disk.range('tiles', everything)]) {
      await own.disk.write([{ table: 'tiles', key, value: value.map((byte) => byte ^ 1) }]);
    }
    await assert.rejects(watch.compareWith(peer), DataCorruption);
    assert.deepEqual(watch.list(), []);
    start(watch);
    await until(() => corruption.length > 0);
  });

  it('compares with new members by itself', async () => {
    history = historyOf((await storeWith(branch(40, 5, 'another'))).log);
    start(watch);
    await until(() => reported.length > 0);
    assert.equal(watch.counts.comparisons.forked > 0, true);
  });

  it('compares with a suspected or new peer within a second, however rare random comparisons are', async () => {
    const [clock, members] = [new ManualClock(), [peer]];
    const timing = { clock, intervalMs: 3_600_000 };
    const calm = createForkWatch(own.log, { members: () => members }, () => historyOf(own.log), timing);
    schedulers.push(running(calm, clock));
    const comparisonsAfter = async (seconds) => {
      for (let second = 0; second < seconds; second++) await turn(clock.advance(1_000));
      return calm.counts.comparisons.agreed;
    };
    assert.equal(await comparisonsAfter(11), 1);
    calm.suspect(peer.origin);
    assert.equal(await comparisonsAfter(1), 2);
    members.push({ ...peer, name: 'node-3' });
    assert.equal(await comparisonsAfter(1), 3);
  });
});
