import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { resumeProgress } from '../../retention/progress.ts';
import { RetentionRules } from '../../retention/rules.ts';
import { advanceKeptSince } from '../../store/erasure-notes/kept-since.ts';
import { beginComparison } from '../../store/erasure-notes/missed-entries.ts';
import { noteUnconfirmedClock } from '../../store/erasure-notes/unconfirmed-clock.ts';
import {
  markAllUnverified,
  unconfirmedEntries,
  unverifiedEntries,
} from '../../store/erasure-notes/unconfirmed-entries.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { Comparison } from './comparison.ts';

test('a node with changed rules reports that it may lack messages even before its first search', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [mistyped, corrected] = [1, 1_000].map((maxAgeSeconds) => new RetentionRules([{ topics: '*', maxAgeSeconds }]));
  const members = { clock: new ManualClock(), isAlone: false, newStatusPoll: () => undefined, differences: () => ({}) };
  const hashOnlyEntriesWith = (rules) =>
    new Comparison({ rules, store: log, members, replica: { overtaken: new Map() } }).report().holes;
  assert.equal(hashOnlyEntriesWith(mistyped), null);
  await log.maintain((batch) => resumeProgress(batch, mistyped.digest(), 1));
  assert.equal(hashOnlyEntriesWith(mistyped), null);
  assert.deepEqual(hashOnlyEntriesWith(corrected), { messages: 0, pruned: 0, keptAt: [], waitsFor: [] });
});

test('a node reports at once that all its hash-only entries have become unconfirmed, also after a restart', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const members = { clock: new ManualClock(), isAlone: false, newStatusPoll: () => undefined, differences: () => ({}) };
  const start = () =>
    new Comparison({ rules: new RetentionRules([]), store: log, members, replica: { overtaken: new Map() } });
  const running = start();
  await log.maintain((batch) => unconfirmedEntries.take(batch));
  await running.refetchBodies(new AbortController().signal);
  await log.commit([new OriginLog('a').segment([{}])]);
  const warnings = () => [running, start()].map((comparison) => comparison.report().holes !== null);
  assert.deepEqual(warnings(), [false, false]);
  await log.maintain(markAllUnverified);
  assert.deepEqual(warnings(), [true, true]);
});

test('an interrupted comparison suspends the rules by size and by key only if it is going to continue', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const stateAfterRestart = (pruneAfterSeconds) => {
    const comparison = new Comparison({
      pruneAfterSeconds,
      rules: new RetentionRules([]),
      store: log,
      members: { clock: new ManualClock(), isAlone: false, newStatusPoll: () => undefined },
      replica: { overtaken: new Map() },
    });
    return { continues: !comparison.isReconciled, suspends: comparison.suspendsRetention(log.flushed) };
  };
  await log.maintain(beginComparison);
  assert.deepEqual(stateAfterRestart(60), { continues: true, suspends: true });
  assert.deepEqual(stateAfterRestart(undefined), { continues: false, suspends: false });
  await advanceKeptSince(log, 100_000, 60_000);
  assert.deepEqual(stateAfterRestart(undefined), { continues: true, suspends: true });
});

test('a node does not verify what it may have erased by other rules or an unconfirmed clock', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [earlier, later] = [1, 1_000].map((maxAgeSeconds) => new RetentionRules([{ topics: '*', maxAgeSeconds }]));
  const members = { clock: new ManualClock(), newStatusPoll: () => undefined };
  const written = new OriginLog('a').segment([{}]);
  const { origin } = written.segment;
  const unverifiedWith = (rules) => new Comparison({ rules, store: log, members }).holdings(origin, 0).doubted;
  await log.maintain((batch) => [unverifiedEntries.take(batch), resumeProgress(batch, earlier.digest(), 1)]);
  await log.commit([written]);
  assert.deepEqual([earlier, later].map(unverifiedWith), [null, { firstSeq: 0, endSeq: 1 }]);
  await log.maintain(noteUnconfirmedClock);
  assert.deepEqual(unverifiedWith(earlier), { firstSeq: 0, endSeq: 1 });
});
