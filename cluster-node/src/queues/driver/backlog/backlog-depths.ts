import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { isSameReading } from '../../core/groups/group-changes.ts';
import type { GroupState } from '../../core/groups/group-state.ts';
import type { GroupRules, Token } from '../../core/records/records.ts';
import { costPerMessage, unsettledMessages } from './unsettled-messages.ts';

/** Backlogs up to this length are counted for each report: about 10 ms. */
const alwaysCounted = 10_000;
/**
 * The count of a longer backlog is reused for this many milliseconds per message, for example 10 s for 100,000
 * messages. Counting then takes about a hundredth of a core.
 */
const reuseMsPerMessage = 0.1;
const maxReuseMs = 60_000;

export interface Depth {
  readonly depth: number;
  /** When the oldest unsettled message was published. */
  readonly oldestMs: number | null;
}

interface CostedDepth extends Depth {
  /** The effort of the count. One message of a group without a filter costs 1. */
  readonly cost: number;
}

interface Count {
  readonly result: Promise<Depth>;
  /** The rules and the replay that applied to the count. Other topics, another filter or a new replay void it. */
  readonly rules: GroupRules;
  readonly replay: Token;
  /** Until when the count is reused, by the monotonic clock. Infinite while it is in progress. */
  untilMs: number;
}

/** Counts the unsettled messages of groups. Reports share the counts of long backlogs, which take seconds. */
export class BacklogDepths {
  readonly #store: KeyValueReader;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The last count of each group with a long backlog. Short backlogs are counted every time. */
  readonly #counts = new Map<string, Count>();

  constructor(store: KeyValueReader, clock: Pick<Clock, 'monotonicMs'>) {
    this.#store = store;
    this.#clock = clock;
  }

  async of(state: GroupState): Promise<Depth> {
    const { cost, ...first } = await this.#count(state, alwaysCounted);
    if (cost < alwaysCounted) {
      this.#counts.delete(state.group);
      return first;
    }
    const all = await this.#sharedCount(state);
    return { depth: all.depth, oldestMs: first.oldestMs ?? all.oldestMs };
  }

  #sharedCount(state: GroupState): Promise<Depth> {
    const { group, replay, rules } = state;
    const known = this.#counts.get(group);
    const isSame = known !== undefined && known.replay === replay && isSameReading(known.rules, rules);
    if (isSame && this.#clock.monotonicMs() < known.untilMs) return known.result;
    const result = this.#count(state, Number.POSITIVE_INFINITY);
    const count = { result, rules, replay, untilMs: Number.POSITIVE_INFINITY };
    this.#counts.set(group, count);
    const keepFor = (messages: number): void => {
      count.untilMs = this.#clock.monotonicMs() + Math.min(maxReuseMs, messages * reuseMsPerMessage);
    };
    result.then(
      ({ cost }) => keepFor(cost),
      () => keepFor(0),
    );
    return result;
  }

  async #count(state: GroupState, maxCost: number): Promise<CostedDepth> {
    let depth = 0;
    let cost = 0;
    let oldestMs: number | null = null;
    for await (const { hlc, isSkipped } of unsettledMessages(this.#store, state)) {
      if (isSkipped !== true) {
        oldestMs ??= hlcMs(hlc);
        depth++;
      }
      cost += costPerMessage(state);
      if (cost >= maxCost) break;
    }
    return { depth, oldestMs, cost };
  }
}
