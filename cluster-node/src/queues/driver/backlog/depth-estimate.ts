import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { readHeads } from '../../../store/head-record.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import type { GroupState } from '../../core/groups/group-state.ts';
import type { GroupRules, Token } from '../../core/records/records.ts';
import { costPerMessage, unsettledMessages } from './unsettled-messages.ts';

export interface DepthEstimateParts {
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
  readonly clock: Clock;
  readonly onError: (error: unknown) => void;
}

/**
 * The pause after a count is `restMs` plus `restMsPerMessage` per message counted, so that counting takes at most about
 * a twentieth of a core.
 */
const restMs = 10;
const restMsPerMessage = 0.02;
/**
 * Longest time for which publishes wait for one count, in milliseconds. It is short, because publishes of other callers
 * can be in the same request, and wait too.
 */
const maxWaitMs = 50;

/**
 * How many messages a group has not settled, as far as this node knows: its last count, and what has come since.
 * Settlements only lower the true number, so nothing has to be counted while the group is far below `maxDepth`.
 */
export class DepthEstimate {
  readonly #state: GroupState;
  readonly #parts: DepthEstimateParts;
  /** The publishes in progress, oldest first, with the number of their messages that are not on the disk yet. */
  readonly #publishes = new Set<{ unwritten: number }>();
  /** The sum of `unwritten` over these publishes. */
  #writing = 0;
  #counted = 0;
  /** Messages that have reached the disk since the last complete count began. */
  #arrived = 0;
  /** The rules and the replay that applied to the last count. */
  #basis: { readonly rules: GroupRules; readonly replay: Token } | undefined;
  /** Resolves when publishes have waited long enough for the count in progress. */
  #counting: Promise<void> | undefined;
  #restsUntilMs = 0;

  constructor(state: GroupState, parts: DepthEstimateParts) {
    this.#state = state;
    this.#parts = parts;
  }

  /** How many more messages the group accepts. */
  get room(): number {
    return this.#maxDepth - this.#counted - this.#arrived - this.#writing;
  }

  /** Reserves capacity for the messages of a publish until they are on the disk, or the returned function is called. */
  reserve(messages: number): () => void {
    const publish = { unwritten: messages };
    this.#publishes.add(publish);
    this.#writing += messages;
    return () => {
      if (this.#publishes.delete(publish)) this.#writing -= publish.unwritten;
    };
  }

  /**
   * Records that a message has reached the disk. `wasReserved`: whether it was published at this node. Its reservation
   * then ends now, although the publish may still wait for other nodes, so that the message is not counted twice.
   */
  arrived(wasReserved: boolean): void {
    this.#arrived++;
    const [oldest] = wasReserved ? this.#publishes : [];
    if (oldest === undefined) return;
    this.#writing--;
    if (--oldest.unwritten === 0) this.#publishes.delete(oldest);
  }

  /**
   * Counts again if `coming` messages would use half of the free capacity that the last count found. Returns a promise
   * if these messages should wait for the count.
   */
  refresh(coming: number): Promise<void> | undefined {
    const { rules, replay } = this.#state;
    const isOutdated = this.#basis?.rules !== rules || this.#basis.replay !== replay;
    const isHalfUsed = this.room - coming < Math.max(0, this.#maxDepth - this.#counted) / 2;
    const isDue = isOutdated || (isHalfUsed && this.#parts.clock.monotonicMs() >= this.#restsUntilMs);
    if (isDue && this.#counting === undefined) {
      const ended = new AbortController();
      this.#counting = pause(maxWaitMs, ended.signal, this.#parts.clock);
      void this.#count()
        .catch(this.#parts.onError)
        .finally(() => {
          this.#basis = { rules, replay };
          this.#counting = undefined;
          ended.abort();
        });
    }
    return isOutdated || this.room < coming ? this.#counting : undefined;
  }

  get #maxDepth(): number {
    return this.#state.rules.maxDepth ?? Number.POSITIVE_INFINITY;
  }

  async #count(): Promise<void> {
    const { store, clock } = this.#parts;
    const maxDepth = this.#maxDepth;
    const arrivedBefore = this.#arrived;
    let depth = 0;
    let cost = 0;
    try {
      const sizes = new Map(readHeads(store).map(({ head }) => [head.origin, head.size]));
      for await (const { origin, seq, isSkipped } of unsettledMessages(store, this.#state)) {
        cost += costPerMessage(this.#state);
        // Messages that were flushed after this count began are left out, because `#arrived` includes them.
        if (seq < (sizes.get(origin) ?? 0) && isSkipped !== true && ++depth >= maxDepth) break;
      }
      this.#counted = depth;
      this.#arrived -= arrivedBefore;
    } finally {
      this.#restsUntilMs = clock.monotonicMs() + restMs + cost * restMsPerMessage;
    }
  }
}
