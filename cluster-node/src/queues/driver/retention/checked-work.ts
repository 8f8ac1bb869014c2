import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { UnfinishedMessage, UnfinishedWork } from '../../../retention/unfinished-work.ts';
import type { Survey } from '../voters.ts';

/**
 * How long the responses of the voters stay valid, in milliseconds. A node that is cut off for longer may miss a new
 * group.
 */
const validMs = 10_000;
/**
 * Minimum time between two questions to the voters, in milliseconds. Under load, a small size limit always has newer
 * messages to erase, and would cause one question after another.
 */
const pauseMs = 500;

export interface CheckedWorkParts {
  /** Tells which messages are needed by the groups that this node knows. */
  readonly work: UnfinishedWork;
  /** What this node has on disk. */
  flushed(): Vector;
  survey(): Promise<Survey>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** One question to the voters. */
interface Check extends Survey {
  readonly askedMs: number;
  /** The messages that this node had before it asked. */
  readonly messages: Vector;
}

/**
 * Keeps retention from erasing the jobs of groups that this node does not know yet, because it is behind. A majority of
 * the voters has the definition of each group. So this node asks the voters what they have, and once it has that too,
 * it knows every group that needs a message from before the question.
 */
export class CheckedWork implements UnfinishedWork {
  readonly #parts: CheckedWorkParts;
  /** The last check for which this node has everything that enough voters had. */
  #passed: Check | undefined;
  /** A later check, for which this node is still missing entries. */
  #open: Check | undefined;
  /** The time of the first check since `#passed` for which entries were missing. */
  #behindSinceMs: number | undefined;
  /** Whether `isNeeded` has kept a message only because no check had passed. The voters are asked only then. */
  #wasUnsure = false;

  constructor(parts: CheckedWorkParts) {
    this.#parts = parts;
  }

  get isKnown(): boolean {
    return this.#parts.work.isKnown;
  }

  isNeeded(topic: string, position: LogPosition): boolean {
    if (this.#parts.work.isNeeded(topic, position)) return true;
    const isChecked = this.#isValid(this.#passed) && position.seq < (this.#passed.messages.get(position.origin) ?? 0);
    this.#wasUnsure ||= !isChecked;
    return !isChecked;
  }

  expire(messages: readonly UnfinishedMessage[]): Promise<boolean> {
    return this.#parts.work.expire(messages);
  }

  async catchUp(): Promise<boolean> {
    const isRecent = this.#passed !== undefined && this.#parts.clock.monotonicMs() < this.#passed.askedMs + pauseMs;
    if (!this.#wasUnsure || isRecent) return false;
    this.#wasUnsure = false;
    const check = this.#isValid(this.#open) ? this.#open : await this.#ask();
    const flushed = this.#parts.flushed();
    const covered = check.vectors.filter((vector) => covers(flushed, vector));
    const hasPassed = covered.length >= check.needed;
    this.#open = hasPassed ? undefined : check;
    if (hasPassed) this.#passed = check;
    this.#behindSinceMs = hasPassed ? undefined : (this.#behindSinceMs ?? check.askedMs);
    if (this.#behindSinceMs !== undefined && check.askedMs > this.#behindSinceMs) throw stillBehind();
    return hasPassed;
  }

  async #ask(): Promise<Check> {
    const { clock, flushed, survey } = this.#parts;
    const askedMs = clock.monotonicMs();
    const messages = new Map(flushed());
    const { vectors, needed } = await survey();
    if (vectors.length >= needed) return { askedMs, messages, vectors, needed };
    throw new GrapevineError(
      'NO_QUORUM',
      'Only a majority of the voters can tell which messages the work queues need.',
    );
  }

  #isValid(check: Check | undefined): check is Check {
    return check !== undefined && this.#parts.clock.monotonicMs() - check.askedMs < validMs;
  }
}

function stillBehind(): GrapevineError {
  const found = 'This node lacks entries that a majority of the voters has, because it catches up or has a forked log.';
  return new GrapevineError('UNAVAILABLE', `${found} It cannot tell yet which messages the work queues need.`);
}
