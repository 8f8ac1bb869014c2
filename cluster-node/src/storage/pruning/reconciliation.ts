import type { Holdings } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import { beginComparison, endComparison, forgetMissedSince } from '../notes/missed-entries.ts';
import type { Batch } from '../store/batch.ts';
import { readHeads } from '../store/head-record.ts';
import type { LogStore } from '../store/log-store.ts';
import { quarantinedAt } from '../store/quarantine.ts';
import { entriesLeftIn } from '../store/stored-log.ts';
import { nextSegments } from './holdings.ts';
import type { Leftover, Leftovers } from './leftovers.ts';
import { RollCall, type RollCallParts, type Standing } from './roll-call.ts';

export interface ReconciliationParts extends RollCallParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly leftovers: Leftovers;
}

/** Segments with leftovers that are collected before they are removed. Each takes about 100 bytes of memory. */
const maxFound = 10_000;
/** Segments that one transaction rewrites. Each can have 64 KiB, and commits wait meanwhile. */
const segmentsPerStep = 16;
/** How many reconciled members are asked. More than one, so that a single wrong member cannot cause a removal. */
const witnessCount = { min: 2, max: 3 };

interface LogRest {
  readonly origin: string;
  next: number;
  readonly size: number;
}

/**
 * One comparison of this node's messages with those of other members. A node needs it after it has missed entries that
 * are gone everywhere. If such an entry was an erasure or the end of a key, the node would otherwise show the affected
 * messages for ever.
 *
 * Only *witnesses* count: members that have the same rules, and everything that this node has. A witness is
 * *reconciled* if it needs no comparison itself.
 *
 * - A message is a leftover if none of the reconciled witnesses has it.
 * - With fewer than two reconciled witnesses, the comparison waits until all members are witnesses.
 * - If no witness is reconciled, as after a very long partition, a message is a leftover if any witness has erased it.
 */
export class Reconciliation {
  readonly #parts: ReconciliationParts;
  #rollCall: RollCall;
  /** What is left to compare. Undefined before the start. */
  #rest: LogRest[] | undefined;
  #found: Leftover[] = [];

  constructor(parts: ReconciliationParts) {
    this.#parts = parts;
    this.#rollCall = new RollCall(parts);
  }

  /** Returns whether the comparison is complete. Otherwise call it again after a pause, also if it throws. */
  async continue(stop: AbortSignal): Promise<boolean> {
    const { store, leftovers } = this.#parts;
    const members = await this.#rollCall.take();
    if (members.length === 0) return false;
    const keptSinceMs = Math.max(0, ...members.map((member) => member.keptSinceMs));
    if (await store.maintain((batch) => forgetMissedSince(batch, keptSinceMs))) return true;
    const witnesses = witnessesAmong(members);
    if (witnesses === undefined) return false;
    while (this.#found.length > 0) {
      stop.throwIfAborted();
      await leftovers.remove(this.#found.slice(-segmentsPerStep));
      this.#found.splice(-segmentsPerStep);
    }
    // A witness may have erased a message a moment ago. So leftovers are removed only after this node has caught up
    // with the witnesses again, and has had time to erase such messages by itself.
    this.#rollCall = new RollCall(this.#parts);
    if (this.#rest === undefined) {
      // The next call chooses the witnesses again. The present ones may lack entries that this node has missed since it
      // first asked them.
      this.#rest = await store.maintain(begin);
      return false;
    }
    await this.#search(this.#rest, witnesses, stop);
    if (this.#found.length > 0) return false;
    await store.maintain(endComparison);
    return true;
  }

  async #search(rest: readonly LogRest[], witnesses: readonly Standing[], stop: AbortSignal): Promise<void> {
    for (const log of rest) {
      while (log.next < log.size && this.#found.length < maxFound) {
        stop.throwIfAborted();
        log.next = (await this.#comparePart(witnesses, log.origin, log.next)) ?? log.size;
      }
    }
  }

  /** Returns where to continue, or undefined at the end of the shortest log. */
  async #comparePart(witnesses: readonly Standing[], origin: string, from: number): Promise<number | undefined> {
    const { store, leftovers, peerNamed } = this.#parts;
    // Damaged entries are skipped, because their repair may be waiting for the removal of a later leftover. The repair
    // then causes another comparison.
    const damaged = quarantinedAt(store.flushed, origin, from);
    if (damaged !== undefined) return damaged.endSeq;
    const reports: Holdings[] = [];
    for (const { name } of witnesses) {
      const peer = peerNamed(name);
      if (peer === undefined) throw new GrapevineError('UNAVAILABLE', `Node ${name} cannot be reached.`);
      reports.push(await peer.holdings(origin, from));
    }
    const segments = nextSegments(store.flushed, origin, from);
    const end = Math.min(segments.at(-1)?.head.size ?? from, ...reports.map(({ endSeq }) => endSeq));
    const held = reports.map((report) => new Set(report.held));
    const fewestHolders = witnesses.some(({ isReconciled }) => isReconciled) ? 1 : witnesses.length;
    const isGone = (seq: number): boolean =>
      seq >= from && seq < end && held.filter((seqs) => seqs.has(seq)).length < fewestHolders;
    for (const segment of segments) {
      const gone = entriesLeftIn(segment).filter(
        (entry) => isGone(entry.seq) && !isInternalTopic(entry.topic) && !leftovers.isPassing(entry, segment),
      );
      if (gone.length > 0) this.#found.push({ origin, seqs: gone.map(({ seq }) => seq) });
    }
    return end > from ? end : undefined;
  }
}

function begin(batch: Batch): LogRest[] {
  beginComparison(batch);
  return readHeads(batch).map(({ head: { origin, size } }) => ({ origin, next: 0, size }));
}

/** Undefined if the comparison has to wait. */
function witnessesAmong(members: readonly Standing[]): readonly Standing[] | undefined {
  const witnesses = members.filter(({ response, common }) => response === 'same-rules' && common !== undefined);
  const reconciled = witnesses.filter(({ isReconciled }) => isReconciled);
  if (reconciled.length < witnessCount.min && witnesses.length < members.length) return undefined;
  return reconciled.length > 0 ? reconciled.slice(0, witnessCount.max) : witnesses;
}
