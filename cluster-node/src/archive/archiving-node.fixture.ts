import assert from 'node:assert/strict';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash as hash } from '../network/crypto/node-tree-hash.ts';
import { Slice } from '../retention/slice.ts';
import { noWork } from '../retention/unfinished-work.ts';
import { noteRemains } from '../store/erasure-notes/remains.ts';
import { segmentAt } from '../store/stored-log.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { ArchiveReader } from './archive-reader.ts';
import { Archiver, type ArchiverParts } from './archiving/archiver.ts';
import { BrokenObjects } from './broken-objects.ts';

type Settings = Pick<ArchiverParts, 'archive'> & Partial<ArchiverParts>;

/** A node in memory that writes the log `own`. Unless `settings` say otherwise, it removes every body that it can. */
export async function archivingNode(settings: Settings) {
  const clock = new ManualClock();
  const { log, disk } = await MemoryLogStore.open(hash);
  const own = new OriginLog('own');
  const logger = createLogger({ name: 'test', level: 'silent' });
  const broken = new BrokenObjects(log);
  const reader = new ArchiveReader({ data: log.flushed, broken, hash, clock, logger, ...settings });
  log.restoreWith((segment) => reader.segment(segment));
  const parts: ArchiverParts = {
    store: log,
    broken,
    async *copies() {},
    erasedEverywhere: async (_, seqs) => new Set(seqs),
    usedBytes: () => 1e12,
    ownOrigin: own.id,
    options: { maxDiskBytes: 1 },
    work: noWork,
    hash,
    clock,
    logger,
    onCorruption: (corruption) => assert.fail(corruption),
    onErased: () => reader.clear(),
    ...settings,
  };
  const archiver = new Archiver(parts);
  const remove = (seqs: readonly number[], isRequested: boolean) =>
    log.maintain((batch, indexes) => {
      const slice = new Slice(batch, indexes, hash);
      for (const seq of seqs) {
        slice.erase(segmentAt(batch, own.id, seq) ?? assert.fail(), [seq]);
        if (isRequested) noteRemains(batch, own.id, seq);
      }
      assert.deepEqual(slice.corruption, []);
    });
  return {
    clock,
    log,
    disk,
    own,
    broken,
    reader,
    archiver,
    parts,
    /** Does all background work that is due `afterMs` from now. */
    run: async (afterMs = 0) => {
      clock.advance(afterMs);
      while (await archiver.step());
      while (await archiver.repair(new AbortController().signal));
    },
    /** Erases entries of `own` as a request does. */
    erase: (...seqs: number[]) => remove(seqs, true),
    /** Erases entries of `own` as retention does. */
    expire: (...seqs: number[]) => remove(seqs, false),
    page: () => log.views.page({ topic: 'news', limit: 10_000, direction: 'forward' }).items,
  };
}
