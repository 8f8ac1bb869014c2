import type { LogPosition } from '../../../log/log-position.ts';
import { PositionSet } from '../collections/position-set.ts';
import type { GroupState } from '../groups/group-state.ts';
import { isEarlier, type Message, type MessagePosition, type MessageReader } from '../message.ts';
import type { GroupRecord, LogRanges } from '../records/records.ts';

/**
 * A publish that is repeated at another node can be stored twice. This makes its *copies* one job of a group (decision
 * 96).
 *
 * Readers see only the first copy in topic order, and the other copies are hidden. But a group may have delivered a
 * later copy before the first copy arrived, for example from a node that had crashed. The job then stays that later
 * copy, with its id, attempts and result, and the first copy is settled together with it.
 */
export class JobCopies {
  readonly #state: GroupState;
  readonly #reader: MessageReader;
  readonly #isLoaded: (position: LogPosition) => boolean;

  /** `isLoaded`: whether the owner has a message in memory. */
  constructor(state: GroupState, reader: MessageReader, isLoaded: (position: LogPosition) => boolean) {
    this.#state = state;
    this.#reader = reader;
    this.#isLoaded = isLoaded;
  }

  /** Returns the copy whose state is the state of the job. `copies` are in topic order. */
  chosenOf<Copy extends LogPosition>(copies: readonly Copy[]): Copy | undefined {
    const open = copies.filter((copy) => !this.#state.isSettled(copy));
    return (
      copies.find((copy) => this.#state.hasFinished(copy)) ??
      open.find(this.#isLoaded) ??
      open.find((copy) => this.#isResumed(copy, copies[0])) ??
      copies[0]
    );
  }

  /**
   * Returns the copy that the backlog takes for a message that was read: the chosen copy, unless that copy has
   * finished. In that case the first copy is taken, only to be settled.
   */
  jobOf(read: MessagePosition): MessagePosition {
    if (read.copies === undefined) return read;
    // Nothing forces an author to repeat the same headers, so the group may skip one copy and not the other.
    const alike = read.copies.filter((copy) => copy.isSkipped === read.isSkipped && copy.onlyGroup === read.onlyGroup);
    const all = [read, ...alike].sort((a, b) => (isEarlier({ position: a }, { position: b }) ? -1 : 1));
    const chosen = this.chosenOf(all);
    const job = chosen === undefined || this.#state.isSettled(chosen) ? (all[0] ?? read) : chosen;
    return { ...job, copies: all.filter((copy) => copy !== job) };
  }

  /** Whether the job has finished as another copy, so that no worker may get this copy. */
  isSuperseded({ copies }: Message): boolean {
    return copies?.some((copy) => this.#state.hasFinished(copy)) === true;
  }

  /**
   * Returns the records that settle jobs with their copies.
   *
   * A settlement also covers the entries since the group's previous message (`MessagePosition.from`), and those entries
   * can include a hidden copy of another job. So being settled does not show that a copy has run. Only the record
   * `finish` does, whose ranges leave out hidden entries.
   */
  settlementOf(jobs: readonly Message[]): GroupRecord[] {
    if (jobs.length === 0) return [];
    const { group, replay } = this.#state;
    const positions = jobs.flatMap(({ position, copies = [] }) => [position, ...copies]);
    const covered = new PositionSet(positions.map((position) => rangeOf(position, position.from)));
    const hidden = this.#reader.hiddenIn(covered.ranges());
    // A hidden copy that is in progress is a job of its own, which only its own settlement ends.
    const inProgress = hidden.filter((copy) => this.#isInProgress(copy) && !positions.some((one) => isAt(one, copy)));
    const settled = covered.without(new PositionSet(inProgress.map((copy) => rangeOf(copy, copy.seq))));
    const finished = new PositionSet(
      jobs.flatMap((job) => (this.isSuperseded(job) ? [] : [rangeOf(job.position, afterHidden(job.position, hidden))])),
    );
    return [
      { kind: 'finish', group, finished: finished.ranges() },
      { kind: 'settle', group, replay, settled },
    ];
  }

  #isInProgress(copy: LogPosition): boolean {
    if (this.#state.isSettled(copy)) return false;
    if (this.#isLoaded(copy)) return true;
    const { topics, filter } = this.#state.rules;
    return this.#isResumed(copy, this.#reader.find(topics, copy, filter)?.copies?.[0]);
  }

  /**
   * Whether the group returns to an unsettled copy that it has begun. The group finds that copy only by reading the
   * `first` copy, and never reads a settled message. For example, a replay can start at a time between the two copies.
   */
  #isResumed(copy: LogPosition, first: LogPosition | undefined): boolean {
    return this.#state.hasBegun(copy) && (first === undefined || !this.#state.isSettled(first));
  }
}

export function isAt(a: LogPosition, b: LogPosition): boolean {
  return a.origin === b.origin && a.seq === b.seq;
}

/** The entries of a log from `from` up to and including a position. */
function rangeOf({ origin, seq }: LogPosition, from: number): LogRanges {
  return { origin, ranges: [[from, seq + 1]] };
}

/** Returns the start of a message's range, moved past the last hidden entry before the message. */
function afterHidden({ origin, seq, from }: MessagePosition, hidden: readonly LogPosition[]): number {
  const last = hidden.findLast((copy) => copy.origin === origin && copy.seq < seq);
  return Math.max(from, (last?.seq ?? -1) + 1);
}
