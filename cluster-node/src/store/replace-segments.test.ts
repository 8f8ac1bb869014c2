import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { withoutBody } from '../log/archived-record.ts';
import { prunedRangeOf } from '../log/pruned-range.ts';
import { nodeTreeHash as hash } from '../network/crypto/node-tree-hash.ts';
import { appendSegment } from '../views/append-segment.ts';
import { eraseEntries } from '../views/erasure/erasure.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { withRecords } from './archived-segment.ts';
import { DataCorruption } from './corruption.ts';
import { everything, seqKey } from './keys.ts';
import { replaceSegments } from './replace-segments.ts';
import { entryIn, segmentFrom } from './stored-log.ts';

/** A log of four segments with two entries each. The entries of the second and the fourth segment are erased. */
async function openLog() {
  const { log } = await MemoryLogStore.open(hash);
  const origin = new OriginLog('a');
  const checked = [false, true, false, true].map((erased) => origin.segment([{ erased }, { erased }]));
  await log.commit(checked);
  const segments = checked.map(({ segment }) => segment);
  const [{ segment: first, entries, leafHashes }] = checked;
  const leafHash = leafHashes.slice(0, 32);
  const entry = first.records[0];
  const records = {
    entry,
    archived: withoutBody(entry.bytes, entries[0], leafHash),
    erased: { kind: 'erased', leafHash },
  };
  const stored = () => segmentFrom(log.flushed, origin.id, 0);
  return {
    log,
    origin,
    segments,
    records,
    stored,
    prunedRange: (from, to) => prunedRangeOf(hash, log.tree(origin.id), segments[from].firstSeq, segments[to].head),
    apply: (transition) => log.maintain((batch) => replaceSegments(batch, transition)),
    /** Gives the first entry of the log another record. */
    rewrite(kind, record, before = stored()) {
      return { kind, before, after: withRecords(before, before.records.with(0, record)) };
    },
    refuses: (transition, message) =>
      log.maintain((batch) => {
        assert.throws(() => replaceSegments(batch, transition), { code: 'DATA_DAMAGED', message });
        assert.ok(batch.isEmpty);
      }),
  };
}

test('a record is archived, erased and filled again, and changes in no other way (D4)', async () => {
  const steps = [
    ['archive', 'archived'],
    ['erase', 'erased'],
    ['fill', 'entry'],
  ];
  const allowed = ['archive entry archived', 'erase entry erased', 'erase archived erased', 'fill erased entry'];
  const { records, stored, apply, rewrite, refuses } = await openLog();
  for (const [step, next] of steps) {
    const from = stored().records[0].kind;
    for (const [kind] of steps) {
      for (const [, to] of steps.filter(([, to]) => !allowed.includes(`${kind} ${from} ${to}`))) {
        await refuses(rewrite(kind, records[to]), new RegExp(`D4: record 0 goes from ${from} to ${to}`));
      }
    }
    await apply(rewrite(step, records[next]));
    assert.equal(stored().records[0].kind, next);
  }
});

test('a rewritten segment keeps its root and its hashes (D4)', async () => {
  const { segments, records, apply, rewrite, refuses } = await openLog();
  await refuses(
    { kind: 'erase', before: segments[0], after: { ...segments[0], head: segments[1].head } },
    /D4: the root differs/,
  );
  await apply(rewrite('archive', records.archived));
  await refuses(rewrite('erase', { kind: 'erased', leafHash: new Uint8Array(32) }), /D4: record 0 gets another hash/);
});

test('erasing from an outdated copy brings no message back, and fails no other write (D4)', async () => {
  const { log, origin, segments, stored } = await openLog();
  const erase = (seq) => log.maintain((batch, indexes) => eraseEntries(batch, indexes, hash, segments[0], [seq]));
  await erase(0);
  await Promise.all([
    assert.rejects(erase(1), /D4: the stored segment has changed/),
    log.commit([origin.segment([{}])]),
  ]);
  assert.deepEqual([entryIn(stored(), 0), entryIn(stored(), 1)?.seq], [undefined, 1]);
});

test('a pruned range replaces only erased entries (D5)', async () => {
  const { segments, prunedRange, apply, refuses } = await openLog();
  const prune = (positions, after) => ({ kind: 'prune', before: positions.map((i) => segments[i]), after });
  await refuses(prune([1, 2], prunedRange(1, 2)), /D5: some entries are not erased/);
  await refuses(prune([1, 3], prunedRange(1, 3)), /D5: the pruned range does not match/);
  await refuses(prune([1], prunedRange(0, 1)), /D5: the pruned range does not match/);
  await refuses(prune([1], prunedRange(1, 2)), /D5: the pruned range does not match/);
  await apply(prune([1], prunedRange(1, 1)));
});

test('a segment or pruned range is appended only at the end of its log, also outside a commit (D3)', async () => {
  const { log, origin, segments, prunedRange, refuses } = await openLog();
  await refuses({ kind: 'append', size: 8, after: segments[0] }, /D3: the log ends at 8/);
  await refuses({ kind: 'append', size: 4, after: prunedRange(3, 3) }, /D3: the log ends at 4/);
  origin.segment([{}]);
  const early = origin.segment([{}]);
  await assert.rejects(
    log.maintain((batch, indexes) => appendSegment(batch, indexes, early)),
    (error) => error instanceof DataCorruption && /D3/.test(error.message),
  );
});

test('a repair replaces whatever is stored', async () => {
  const { log, origin, segments, stored, prunedRange, apply } = await openLog();
  const key = seqKey(origin.id, 0);
  await log.maintain((batch) => batch.add({ table: 'segments', key, value: Uint8Array.of(7) }));
  await apply({ kind: 'repair', after: segments[0] });
  assert.equal(entryIn(stored(), 0)?.seq, 0);
  await apply({ kind: 'quarantine', key });
  await apply({ kind: 'repair', after: prunedRange(1, 3) });
  assert.equal([...log.flushed.range('segments', everything)].length, 1);
});
