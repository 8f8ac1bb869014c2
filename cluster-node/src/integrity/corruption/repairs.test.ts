import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import {
  type RepairReport,
  type RepairRequestInput,
  repairRequestSchema,
  repairResponseMs,
} from '@grapevine/shared/contracts/cluster/repair.ts';
import type { Fork } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import type { Table } from '../../store/key-value.ts';
import { everything, seqKey } from '../../store/keys.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { noParity } from '../../store/parity/no-parity.fixture.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { Repairer } from './repairer.ts';
import type { Repairs } from './repairs.ts';
import { createRepairs, segmentsOf } from './scrubber.fixture.ts';

const alice = new OriginLog('alice');
const bob = new OriginLog('bob', startHlc + 10_000n);
const segments: readonly CheckedSegment[] = [
  ...Array.from({ length: 5 }, () => alice.segment([{}, {}, {}])),
  bob.segment([{}, {}]),
];
const tables: readonly Table[] = ['segments', 'tiles', 'quarantine'];

describe('a repair that an operator requests', () => {
  let store: MemoryLogStore;
  let peer: MemoryLogStore;

  beforeEach(async () => {
    [store, peer] = [await storeWith(segments), await storeWith(segments)];
  });

  it('repairs quarantined and newly found corruption, and reports on each log', async () => {
    const sound = contents(store, ['segments', 'tiles']);
    await corrupt(3);
    // No peer can return the first segment, so it is still in quarantine when the next repair begins.
    const [before] = originsOf(await repair(createRepairs(store.log)), alice);
    assert.deepEqual([before?.state, before?.damaged, before?.mended], ['damaged', 1, 0]);
    assert.deepEqual(before?.left, [
      {
        firstSeq: 3,
        endSeq: 6,
        damage: 'Its entries do not match the root in its signed head.',
        why: 'No other node is available.',
      },
    ]);
    await corrupt(9);
    const [tile] = [...store.disk.range('tiles', everything)];
    assert.ok(tile !== undefined);
    await store.disk.write([{ table: 'tiles', key: tile[0], value: undefined }]);
    const report = await repair(createRepairs(store.log, segmentsOf(peer.log)));
    assert.deepEqual([report.node, report.dryRun, report.complete], ['node-1', false, true]);
    const [mended, untouched] = [...originsOf(report, alice), ...originsOf(report, bob)];
    assert.deepEqual([mended?.state, mended?.damaged, mended?.mended, mended?.left], ['mended', 2, 2, []]);
    assert.deepEqual([mended?.checked, mended?.size], [15, 15]);
    assert.ok(mended !== undefined && untouched !== undefined && mended.treeNodes + untouched.treeNodes > 0);
    assert.deepEqual(contents(store, ['segments', 'tiles']), sound);
    const again = await repair(createRepairs(store.log, segmentsOf(peer.log)));
    assert.deepEqual(
      again.origins.map(({ state }) => state),
      ['sound', 'sound'],
    );
  });

  it('changes nothing in a dry run', async () => {
    await corrupt(3);
    const before = contents(store, tables);
    const report = await repair(createRepairs(store.log, segmentsOf(peer.log)), { dryRun: true, from: 'node-2' });
    const [found] = originsOf(report, alice);
    assert.deepEqual([report.dryRun, found?.state, found?.damaged, found?.mended], [true, 'damaged', 1, 0]);
    assert.equal(found?.left[0]?.why, 'It would be fetched from node-2.');
    assert.deepEqual(contents(store, tables), before);
  });

  it('reports a range as repaired that the scrub has repaired meanwhile', async () => {
    await corrupt(3);
    const parts = { store: store.log, checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier }, clock: systemClock };
    const repairer = new Repairer({ ...parts, source: segmentsOf(peer.log), logger: { warn() {}, error() {} } });
    const apply = repairer.apply.bind(repairer);
    repairer.apply = async (finding) => (await apply(finding)) && (await repairer.repair(finding)) === undefined;
    const [found] = originsOf(await repair(createRepairs(store.log, undefined, { repairer })), alice);
    assert.deepEqual([found.state, found.mended, found.left], ['mended', 1, []]);
  });

  it('counts corrupted tree nodes once in a dry run', async () => {
    await corrupt(3);
    await store.log.maintain((batch) => batch.deleteRange('tiles', everything));
    const [found] = originsOf(await repair(createRepairs(store.log), { dryRun: true }), alice);
    assert.equal(found.treeNodes, 4, 'three leaves and one parent, before the corrupted segment');
  });

  it('checks only the requested log and asks only the requested peer', async () => {
    await corrupt(3);
    const asked: unknown[] = [];
    const source: CopySource = async function* (origin, seq, from) {
      asked.push([origin, seq, from]);
      yield { peer: 'node-3', refusal: 'Node node-3 does not have this segment.' };
    };
    const repairs = createRepairs(store.log, source);
    const other = await repair(repairs, { origin: bob.id, from: 'node-3' });
    assert.deepEqual([other.origins.length, asked], [1, []]);
    const { origins } = await repair(repairs, { origin: alice.id, from: 'node-3' });
    assert.deepEqual(asked, [[alice.id, 3, 'node-3']]);
    assert.deepEqual(
      origins.map(({ left }) => left.map(({ why }) => why)),
      [['Node node-3 does not have this segment.']],
    );
  });

  it('rejects a segment of another branch and reports why', async () => {
    await corrupt(3);
    const branch = new OriginLog('alice');
    branch.segment([{}, {}, {}]);
    const forged = branch.segment([{ body: 'another story' }, {}, {}]).segment.bytes;
    const { origins } = await repair(
      createRepairs(store.log, async function* () {
        yield { peer: 'liar', bytes: forged };
      }),
    );
    assert.match(origins[0]?.left[0]?.why ?? '', /^Node liar sent an invalid segment: Segment .* of another branch/);
    assert.equal(store.disk.get('segments', seqKey(alice.id, 3)), undefined);
  });

  it('does not touch a forked log', async () => {
    await corrupt(3);
    const before = contents(store, tables);
    const own = { id: '01'.repeat(32) } as Fork['own'];
    const fork = {
      origin: alice.id,
      seq: 7,
      own,
      other: { ...own, id: '02'.repeat(32) },
      peer: 'node-2',
      endedMs: null,
    };
    const forks = [fork as Fork, { ...fork, origin: bob.id, endedMs: 1 } as Fork];
    const report = await repair(createRepairs(store.log, segmentsOf(peer.log), { forks: () => forks }));
    assert.deepEqual(
      report.origins.map(({ origin, state }) => [origin, state]),
      [
        [alice.id, 'forked'],
        [bob.id, 'sound'],
      ],
    );
    assert.deepEqual(report.origins[0]?.fork, { seq: 7, own: own.id, other: '02'.repeat(32), peer: 'node-2' });
    assert.deepEqual(contents(store, tables), before);
  });

  it('returns a partial report after the timeout, continues in the background, and rejects other repairs meanwhile', async () => {
    await corrupt(3);
    const { promise: isReleased, resolve: release } = Promise.withResolvers<void>();
    const { promise: isRequested, resolve: request } = Promise.withResolvers<void>();
    const source: CopySource = async function* (origin, seq) {
      request();
      await isReleased;
      yield* segmentsOf(peer.log)(origin, seq);
    };
    const repairs = createRepairs(store.log, source, { responseMs: 20 });
    const report = await repair(repairs);
    const [found] = originsOf(report, alice);
    assert.equal(report.complete, false);
    assert.notEqual(found?.state, 'mended');
    await assert.rejects(
      repair(repairs, { dryRun: true }),
      (error) => error instanceof GrapevineError && error.code === 'REPAIR_UNDER_WAY',
    );
    await isRequested;
    const stopped = repairs.stop();
    release();
    await stopped;
    assert.ok(store.disk.get('segments', seqKey(alice.id, 3)) !== undefined, 'the repair under way was finished');
  });

  it('reports what is in quarantine although the check of the parity takes longer than the response', async () => {
    await corrupt(3);
    await repair(createRepairs(store.log));
    const { promise: isChecking, resolve: check } = Promise.withResolvers<void>();
    const clock = new ManualClock();
    function* endless() {
      for (check(); ;) yield true;
    }
    const repairs = createRepairs(store.log, undefined, { clock, parity: { ...noParity, check: endless } });
    const reporting = repair(repairs);
    await isChecking;
    clock.advance(repairResponseMs);
    const [found] = originsOf(await reporting, alice);
    await repairs.stop();
    assert.deepEqual([found?.state, found?.left[0]?.why], ['damaged', 'No other node is available.']);
  });

  it('lets the same request wait for the result of a long repair, and logs that result', async () => {
    await corrupt(3);
    const { promise: isReleased, resolve: release } = Promise.withResolvers<void>();
    const source: CopySource = async function* (origin, seq) {
      await isReleased;
      yield* segmentsOf(peer.log)(origin, seq);
    };
    const clock = new ManualClock();
    const { log: logger, lines } = recordingLog();
    const repairs = createRepairs(store.log, source, { clock, logger, responseMs: 20 });
    for (let i = 0; i < 2; i++) {
      const partial = repair(repairs);
      clock.advance(20);
      assert.equal((await partial).complete, false);
    }
    release();
    const logged = await until('the result', () => lines.find((line) => line.includes('a repair has ended')));
    assert.deepEqual(
      JSON.parse(logged).findings.map(({ state }) => state),
      ['mended'],
    );
    assert.equal(originsOf(await repair(repairs), alice)[0]?.state, 'mended', 'it has ended between two requests');
    assert.equal(originsOf(await repair(repairs), alice)[0]?.state, 'sound', 'the next request starts another');
  });

  async function corrupt(seq: number): Promise<void> {
    const key = seqKey(alice.id, seq);
    const value = store.disk.get('segments', key) ?? assert.fail();
    // In the middle of the last entry.
    const at = value.length - 3;
    await store.disk.write([{ table: 'segments', key, value: value.with(at, (value[at] ?? 0) ^ 1) }]);
  }
});

function repair(repairs: Repairs, request: RepairRequestInput = {}): Promise<RepairReport> {
  return repairs.repair(repairRequestSchema.parse(request));
}

function originsOf({ origins }: RepairReport, log: OriginLog) {
  return origins.filter(({ origin }) => origin === log.id);
}

async function storeWith(all: readonly CheckedSegment[]): Promise<MemoryLogStore> {
  const store = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of all) await store.log.commit([segment]);
  return store;
}

function contents(store: MemoryLogStore, of: readonly Table[]): unknown {
  return of.map((table) => [...store.disk.range(table, everything)].map((pair) => pair.map((bytes) => bytes.toHex())));
}
