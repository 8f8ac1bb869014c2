import type { DamageHistory } from '@grapevine/shared/contracts/node-api.ts';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import { decodeSegment, segmentFirstSeq, segmentHeadSize } from '../../log/segment.ts';
import type { Copy, CopySource } from '../../log/segment-copies.ts';
import { unlessMalformed } from '../../log/unless-malformed.ts';
import { DataCorruption } from '../../store/corruption.ts';
import { readHead } from '../../store/head-record.ts';
import { seqKey } from '../../store/keys.ts';
import type { LogStore, Maintenance } from '../../store/log-store.ts';
import type { ParityCheck } from '../../store/parity/parity-database.ts';
import { type EntryRange, listQuarantined, type Quarantined } from '../../store/quarantine.ts';
import type { LogChecks } from '../../store/stored-log.ts';
import { checkSegmentViews, repairSegmentViews, type ViewFinding } from '../../views/segment-views.ts';
import { applyFinding } from './apply-finding.ts';
import { readCorruptionHistory, writeCorruptionHistory } from './corruption-history.ts';
import type { Finding } from './origin-scrub.ts';
import type { FoundSegment } from './read-segment.ts';
import { repairSegment } from './repair-segment.ts';
import { restoreIds } from './restore-ids.ts';

export interface RepairerParts {
  readonly store: LogStore;
  readonly parity: Pick<ParityCheck, 'checkSegmentOrder'>;
  readonly checks: LogChecks;
  readonly source: CopySource;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Maximum number of reasons in the report of a failed repair: `peerSegments` asks at most this many peers. */
const maxRefusals = 8;

/**
 * Quarantines corrupted segments and replaces them with copies from peers. All code that finds corruption shares one
 * instance and may use it concurrently: each step is one transaction, which does nothing if the data has changed
 * meanwhile.
 */
export class Repairer {
  /** Counters of corruption and repairs. All but `quarantined` and `history` count since the start. */
  readonly counts = {
    /** Segments that are in quarantine now. */
    quarantined: 0,
    /** Segments put into quarantine. */
    found: 0,
    /** Segments that were repaired. */
    repaired: 0,
    /** Copies from peers that did not match the log. */
    refused: 0,
    /** Tree nodes that were corrected. */
    treeNodes: 0,
    /** Records of topics and indexes that were corrected. */
    viewRecords: 0,
    history: { records: 0, lastFoundMs: null } as DamageHistory,
    scrubbedBytes: 0,
    passes: 0,
  };
  readonly #parts: RepairerParts;

  constructor(parts: RepairerParts) {
    this.#parts = parts;
    this.counts.history = readCorruptionHistory(parts.store.flushed);
  }

  /** Quarantined ranges that are not repaired yet, by origin and position. */
  open(): Quarantined[] {
    return [...listQuarantined(this.#parts.store.flushed)].filter(({ repairedMs }) => repairedMs === undefined);
  }

  /** Applies a scrub's finding. Returns false if the data has changed since. */
  async apply(finding: Finding): Promise<boolean> {
    const { store, clock, logger } = this.#parts;
    if (finding.kind === 'segment' && finding.bytes === undefined) this.#suspectCorruptedKey();
    const restoredIds = await store.maintain((batch, indexes) => {
      if (!applyFinding(batch, finding, clock.wallMs())) return undefined;
      return finding.kind === 'tree' ? restoreIds(batch, indexes, finding.origin, finding.nodes) : [];
    });
    if (restoredIds === undefined) return false;
    for (const id of restoredIds) store.reindexed(id);
    if (finding.kind === 'tree') {
      const nodes = nodesIn(finding);
      this.counts.treeNodes += nodes;
      this.#remember(nodes);
      logger.error({ origin: finding.origin, nodes }, 'repaired corrupted tree nodes');
      return true;
    }
    const { origin, firstSeq, endSeq, reason } = finding;
    this.counts.found += 1;
    this.#remember(1);
    this.count();
    logger.error({ origin, firstSeq, endSeq, reason }, 'put a corrupted segment into quarantine');
    return true;
  }

  /**
   * Corrects the views of a sound segment, unless the segment has changed since it was checked. Looks its entries up in
   * the indexes only if `looksUp` is set. Returns whether an index had lost any of these entries. An index that cannot
   * be read is left as it is.
   */
  async repairViews(found: FoundSegment, looksUp: boolean): Promise<boolean> {
    const { origin, firstSeq, bytes } = found.segment;
    const check: Maintenance<readonly ViewFinding[]> = (batch, indexes) => {
      const stored = batch.get('segments', seqKey(origin, firstSeq));
      const ordinal = readHead(batch, origin)?.ordinal;
      if (stored === undefined || ordinal === undefined || !equalBytes(stored, bytes)) return [];
      const { findings } = checkSegmentViews(batch, looksUp ? indexes : undefined, found, ordinal);
      if (findings.length > 0) repairSegmentViews(batch, indexes, origin, findings);
      return findings;
    };
    let repaired: readonly ViewFinding[];
    try {
      repaired = await this.#parts.store.maintain(check);
    } catch (error) {
      if (!(error instanceof DataCorruption) || !looksUp) throw error;
      this.#parts.logger.error({ origin, firstSeq, reason: error.message }, 'an index cannot be read');
      return this.repairViews(found, false);
    }
    if (repaired.length > 0) this.countRepairedViews(repaired.length, { origin, firstSeq });
    for (const one of repaired) if (one.kind === 'index') this.#parts.store.reindexed(one.hash.toHex());
    return repaired.some(({ kind }) => kind === 'index');
  }

  /** Rebuilds the indexes' lists of runs if they are corrupted. Returns how many were corrupted. */
  async repairManifests(): Promise<number> {
    const repaired = await this.#parts.store.maintain((batch, indexes) => indexes.repairManifests(batch));
    if (repaired > 0) this.countRepairedViews(repaired, { of: 'lists of runs' });
    return repaired;
  }

  /** Counts and logs view records that were corrected. */
  countRepairedViews(records: number, where: object): void {
    this.counts.viewRecords += records;
    this.#remember(records);
    this.#parts.logger.error({ ...where, records }, 'repaired corrupted view records');
  }

  /**
   * Tries one copy after another. Copies with erased entries come last, because another peer may have the bodies.
   * Returns undefined once the range is no longer corrupted, otherwise the reasons why no copy could be used.
   */
  async repair({ origin, firstSeq }: EntryRange, from?: string): Promise<string | undefined> {
    const { source, logger } = this.#parts;
    const reasons: string[] = [];
    const tryCopy = async (copy: Copy): Promise<boolean> => {
      const refusal = await this.#storeCopy(origin, firstSeq, copy);
      if (refusal !== undefined) reasons.push(`Node ${copy.peer} sent an invalid segment: ${refusal}`);
      return refusal === undefined;
    };
    const partial: Copy[] = [];
    for await (const copy of source(origin, firstSeq, from)) {
      if ('refusal' in copy) {
        reasons.push(copy.refusal);
        logger.warn({ peer: copy.peer, reason: copy.refusal }, 'a peer did not return a segment');
      } else if (!isWhole(copy.bytes)) partial.push(copy);
      else if (await tryCopy(copy)) return undefined;
    }
    partial.sort((a, b) => bodiesIn(b.bytes) - bodiesIn(a.bytes));
    for (const copy of partial) if (await tryCopy(copy)) return undefined;
    return reasons.length === 0 ? 'No other node is available.' : reasons.slice(0, maxRefusals).join(' ');
  }

  count(): void {
    this.counts.quarantined = this.open().length;
  }

  /** A missing segment may still be stored under a corrupted key, where it would mislead the writes of the repair. */
  #suspectCorruptedKey(): void {
    const { parity, logger } = this.#parts;
    if (parity.checkSegmentOrder() !== 'unknown') return;
    logger.error(
      'a missing segment may remain under a corrupted key; stop this node, and run `grapevine fsck --rebuild`',
    );
  }

  /** Each write stores the total, so the next write makes up for a failed write. */
  #remember(found: number): void {
    const { store, clock, logger } = this.#parts;
    const records = this.counts.history.records + found;
    const lastFoundMs = Math.floor(clock.wallMs());
    this.counts.history = { records, lastFoundMs };
    store
      .maintain((batch) => writeCorruptionHistory(batch, records, lastFoundMs))
      .catch((error: unknown) => logger.debug({ err: error }, 'the count of corrupted records was not saved'));
  }

  /** Returns why the copy cannot be used, or undefined if it was stored or nothing is corrupted any more. */
  async #storeCopy(origin: string, firstSeq: number, { peer, bytes }: Copy): Promise<string | undefined> {
    const { store, checks, clock, logger } = this.#parts;
    try {
      const repaired = await store.maintain((batch, indexes) =>
        repairSegment(batch, indexes, checks, { origin, firstSeq }, bytes, clock.wallMs()),
      );
      if (!repaired) return undefined;
      this.counts.repaired += 1;
      logger.warn({ origin, firstSeq, peer }, 'repaired a corrupted segment');
      return undefined;
    } catch (error) {
      if (!(error instanceof DataCorruption)) throw error;
      this.counts.refused += 1;
      logger.warn({ peer, reason: error.message }, 'rejected a copy of a corrupted segment');
      return error.message;
    }
  }
}

export function nodesIn({ nodes }: Extract<Finding, { kind: 'tree' }>): number {
  return nodes.reduce((sum, { hashes }) => sum + hashes.length / hashLength, 0);
}

function bodiesIn(bytes: Uint8Array): number {
  return decodeSegment(bytes).records.filter(({ kind }) => kind === 'entry').length;
}

function isWhole(bytes: Uint8Array): boolean {
  return unlessMalformed(() => bodiesIn(bytes) === segmentHeadSize(bytes) - segmentFirstSeq(bytes)) ?? true;
}
