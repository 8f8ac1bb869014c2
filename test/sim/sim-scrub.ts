import { applyFinding } from '@grapevine/cluster-node/integrity/damage/apply-finding.ts';
import { OriginScrub } from '@grapevine/cluster-node/integrity/damage/origin-scrub.ts';
import { repairSegment } from '@grapevine/cluster-node/integrity/damage/repair-segment.ts';
import { DataDamage } from '@grapevine/cluster-node/storage/store/damage.ts';
import { readHeads } from '@grapevine/cluster-node/storage/store/head-record.ts';
import type { LogStore } from '@grapevine/cluster-node/storage/store/log-store.ts';
import { listQuarantined, type Stretch } from '@grapevine/cluster-node/storage/store/quarantine.ts';
import type { LogChecks } from '@grapevine/cluster-node/storage/store/stored-log.ts';
import type { SituationCounts } from './check/situations.ts';

/** What a scrub needs of its node. */
export interface ScrubEnvironment {
  readonly store: LogStore;
  readonly checks: LogChecks;
  readonly situations: SituationCounts;
  wallMs(): number;
  /** The copies of the segment with an entry at the peers that can be reached now, one after the other. */
  copies(origin: string, seq: number): Iterable<Uint8Array>;
}

/**
 * The node's own scrub, quarantine and repair in simulated time. The scrubber's pacing is left out, because its timers
 * are real.
 */
export class SimScrub {
  readonly #node: ScrubEnvironment;

  constructor(node: ScrubEnvironment) {
    this.#node = node;
  }

  /** One pass over all logs; rejects when the disk fails. */
  async pass(): Promise<void> {
    const { store } = this.#node;
    for (const { head } of readHeads(store.flushed)) await this.#scrub(head.origin);
    for (const stretch of [...listQuarantined(store.flushed)]) {
      if (stretch.repairedMs === undefined) await this.#repair(stretch);
    }
  }

  async #scrub(origin: string): Promise<void> {
    const { store, checks, situations } = this.#node;
    const scrub = new OriginScrub(store.flushed, origin, checks, 0);
    for (let step = scrub.checkNext(); step !== undefined; step = scrub.checkNext()) {
      for (const finding of step.findings) {
        if (await store.maintain((batch) => applyFinding(batch, finding, this.#node.wallMs()))) {
          situations.reached('damage found');
        }
      }
    }
  }

  async #repair(stretch: Stretch): Promise<void> {
    const { store, checks, situations } = this.#node;
    for (const bytes of this.#node.copies(stretch.origin, stretch.firstSeq)) {
      try {
        await store.maintain((batch, indexes) =>
          repairSegment(batch, indexes, checks, stretch, bytes, this.#node.wallMs()),
        );
        situations.reached('damage repaired');
        return;
      } catch (error) {
        // The peer's copy is damaged as well.
        if (!(error instanceof DataDamage)) throw error;
      }
    }
  }
}
