import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  maxMessagesListed,
  type OriginRepair,
  type SetAsideReport,
} from '@grapevine/shared/contracts/cluster/repair.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import type { Bodies } from '../../archive/bodies.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { corrupted } from '../../store/corruption.ts';
import type { DataDirectory } from '../../store/data-directory/data-directory.ts';
import { sizeOf } from '../../store/head-record.ts';
import { seqKey } from '../../store/keys.ts';
import type { CheckedSegment, LogStore } from '../../store/log-store.ts';
import { type LogChecks, treeOf } from '../../store/stored-log.ts';
import { appendSegment } from '../../views/append-segment.ts';
import { type FoundSegment, readSegment } from '../corruption/read-segment.ts';
import type { AdoptRequest, RepairTask } from '../corruption/repair-task.ts';
import { cutLog } from './cut-log.ts';
import type { FoundFork } from './find-fork.ts';
import { type Branch, fetchBranch } from './other-branch.ts';
import { ProtectiveRecords } from './protective-records.ts';
import { SetAside } from './set-aside.ts';
import { forkToJson } from './signed-head.ts';

/** The part of a node that accepts segments and remembers where each log ends. */
export interface LogHolder {
  /** Stops accepting segments of this log. Segments accepted before are still committed. */
  hold(origin: string): void;
  /**
   * Accepts segments again, from where the stored log ends now. `adopted` are its last segments, or none if replacing
   * the branch has failed.
   */
  release(origin: string, adopted: readonly CheckedSegment[]): void;
}

export interface AdoptParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain' | 'segmentsFrom'>;
  readonly bodies: Pick<Bodies, 'fetchSegment'>;
  readonly checks: LogChecks;
  readonly source: CopySource;
  /** Compares all logs with the logs of the named member. */
  readonly compareWith: (peer: string) => Promise<readonly FoundFork[]>;
  /** Marks forks of this log from entry `seq` on as resolved. */
  readonly overcome: (origin: string, seq: number) => Promise<void>;
  readonly holder: LogHolder;
  /** Keeps the branches that are set aside. */
  readonly directory: DataDirectory;
  /** The origin under which this node writes. */
  readonly ownOrigin: string;
  /** Appends a record to that origin's log, in the order of the calls. Resolves once it is on disk. */
  readonly write: (record: EntryDraft) => Promise<unknown>;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Progress {
  readonly fork: FoundFork;
  /** Why this node's branch is still in place. */
  why: string | undefined;
  setAside: SetAsideReport | undefined;
}

/**
 * Replaces this node's branch of forked logs with the branch of one peer, because an operator decided so.
 *
 * Nothing is destroyed: the entries that the peer does not have are first written to a directory, with the evidence of
 * the fork, and the revocations and erasures among these entries are written to this node's own log. Then the entries
 * are removed from the log, newest first. The transaction that removes the last of these entries also appends the first
 * segments of the other branch. So after a crash the log is always a prefix of one branch, no ban is lifted, and the
 * same request continues the work. The rest of the other branch arrives by gossip.
 */
export class AdoptRun implements RepairTask {
  complete = false;
  readonly #parts: AdoptParts;
  readonly #request: AdoptRequest;
  readonly #stop: AbortSignal;
  #logs: readonly Progress[] = [];

  constructor(parts: AdoptParts, request: AdoptRequest, stop: AbortSignal) {
    this.#parts = parts;
    this.#request = request;
    this.#stop = stop;
  }

  async run(): Promise<void> {
    const { origin, adopt, dryRun } = this.#request;
    const forks = await this.#parts.compareWith(adopt);
    const chosen = forks.filter((fork) => origin === undefined || fork.origin === origin);
    const why = dryRun ? `That of ${adopt} would replace this node’s own.` : 'Not tried yet.';
    this.#logs = chosen.map((fork) => ({ fork, why, setAside: undefined }));
    for (const log of this.#logs) {
      if (!dryRun && !this.#stop.aborted) await this.#tryAdopt(log);
    }
    this.complete = !this.#stop.aborted;
  }

  report(): OriginRepair[] {
    return this.#logs.map(({ fork: { origin, seq, own, other }, why, setAside = null }) => {
      const { adopt: peer } = this.#request;
      const range = {
        firstSeq: seq,
        endSeq: own.head.size,
        damage: `Node ${peer} has another branch, also signed by the origin.`,
      };
      return {
        origin,
        state: setAside === null ? 'forked' : 'adopted',
        size: sizeOf(this.#parts.store.flushed, origin),
        checked: 0,
        damaged: 0,
        mended: 0,
        treeNodes: 0,
        left: why === undefined ? [] : [{ ...range, why }],
        fork: { seq, own: toHex(own.id), other: toHex(other.id), peer },
        setAside,
      };
    });
  }

  async #tryAdopt(progress: Progress): Promise<void> {
    try {
      progress.setAside = await this.#adopt(progress.fork);
      progress.why = undefined;
    } catch (error) {
      if (!(error instanceof GrapevineError)) throw error;
      progress.why = error.message;
    }
  }

  async #adopt(fork: FoundFork): Promise<SetAsideReport> {
    const { store, checks, source, holder, ownOrigin } = this.#parts;
    const { origin, seq } = fork;
    if (origin === ownOrigin) throw new GrapevineError('UNAVAILABLE', ownLogMessage);
    const branch = await fetchBranch(store.flushed, { origin, seq, peer: this.#request.adopt }, source, checks);
    holder.hold(origin);
    let adopted: readonly CheckedSegment[] = [];
    try {
      // Wait for segments that were accepted before `hold`.
      await store.maintain(() => undefined);
      const report = await this.#setAside(fork, branch);
      await this.#replace(origin, branch);
      adopted = branch.segments;
      await this.#parts.overcome(origin, branch.size);
      return report;
    } finally {
      holder.release(origin, adopted);
    }
  }

  /** Writes this node's branch to a directory, and the revocations and erasures in it to this node's own log. */
  async #setAside(fork: FoundFork, { size: from }: Branch): Promise<SetAsideReport> {
    const { store, directory, write, clock, logger } = this.#parts;
    const { origin, seq: firstSeq } = fork;
    const { adopt: peer } = this.#request;
    const endSeq = sizeOf(store.flushed, origin);
    const messages: SetAsideReport['messages'] = [];
    const protective = new ProtectiveRecords(treeOf(store.flushed, origin), write);
    await using kept = await SetAside.create(directory, forkToJson(fork, peer, clock.wallMs()), clock.wallMs());
    for (let next = from; next < endSeq;) {
      this.#stop.throwIfAborted();
      const found = await this.#read(origin, next);
      await kept.add(found);
      await protective.add(found, firstSeq);
      messages.push(...messagesIn(found, firstSeq, maxMessagesListed - messages.length));
      next = found.segment.head.size;
      await nextTurn();
    }
    await kept.finish();
    await protective.flush();
    const { counts: rewritten } = protective;
    logger.warn({ origin, firstSeq, endSeq, folder: kept.name, rewritten }, 'set a branch of a forked log aside');
    return { peer, folder: kept.name, firstSeq, endSeq, messages, rewritten };
  }

  async #read(origin: string, firstSeq: number): Promise<FoundSegment> {
    const { store, bodies, checks } = this.#parts;
    const isArchived = await bodies.fetchSegment(origin, firstSeq);
    const bytes = isArchived
      ? store.segmentsFrom(origin, firstSeq, 1)[0]
      : store.flushed.get('segments', seqKey(origin, firstSeq));
    if (bytes !== undefined) return readSegment(origin, firstSeq, bytes, checks.hash);
    throw corrupted(`Segment ${origin}/${firstSeq} is missing or in quarantine: repair this log first.`, { origin });
  }

  async #replace(origin: string, { size, segments }: Branch): Promise<void> {
    const { store, checks, logger } = this.#parts;
    for (let more = true; more;) {
      this.#stop.throwIfAborted();
      more = await store.maintain((batch, indexes) => {
        if (cutLog(batch, indexes, checks.hash, origin, size)) return true;
        for (const segment of segments) appendSegment(batch, indexes, segment);
        return false;
      });
    }
    logger.warn({ origin, seq: size, peer: this.#request.adopt }, 'adopted the other branch of a forked log');
  }
}

const ownLogMessage =
  'This node writes this log itself. It is moving to a new origin and restarts by itself. Retry after that.';

function messagesIn({ entries, leafHashes }: FoundSegment, from: number, count: number): SetAsideReport['messages'] {
  const all = entries.flatMap((entry, i) => {
    if (entry === undefined || entry.seq < from) return [];
    const { seq, topic, author } = entry;
    return [{ seq, id: toHex(hashAt(leafHashes, i)), topic, author }];
  });
  return all.slice(0, count);
}
