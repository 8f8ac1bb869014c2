import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { KeyValueReader } from '../../storage/store/key-value.ts';
import type { GroupState } from '../core/group-state.ts';
import type { GroupRules, Token } from '../core/records.ts';
import { unsettledMessages } from './unsettled-messages.ts';

/** Backlogs up to this length are counted for each report: about 10 ms. */
const alwaysCounted = 10_000;
/** The count of a longer one is reused for this long per message, so that counting takes about a hundredth of a core. */
const reuseMsPerMessage = 0.1;
const maxReuseMs = 60_000;

export interface Depth {
  readonly depth: number;
  /** When the oldest unsettled message was published. */
  readonly oldestMs: number | null;
}

interface Count {
  readonly depth: Promise<number>;
  /** Other topics or a replay make the count useless. */
  readonly topics: GroupRules['topics'];
  readonly replay: Token;
  /** Monotonic; infinite while it is being counted. */
  untilMs: number;
}

/** Counts the unsettled messages of groups. Reports share the counts of long backlogs, which take seconds. */
export class BacklogDepths {
  readonly #store: KeyValueReader;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** By group; only for long backlogs. */
  readonly #counts = new Map<string, Count>();

  constructor(store: KeyValueReader, clock: Pick<Clock, 'monotonicMs'>) {
    this.#store = store;
    this.#clock = clock;
  }

  async of(state: GroupState): Promise<Depth> {
    const first = await this.#count(state, alwaysCounted);
    if (first.depth === alwaysCounted) return { ...first, depth: await this.#sharedCount(state) };
    this.#counts.delete(state.group);
    return first;
  }

  #sharedCount(state: GroupState): Promise<number> {
    const { group, replay } = state;
    const { topics } = state.rules;
    const known = this.#counts.get(group);
    const isSame = known !== undefined && known.replay === replay && known.topics.join() === topics.join();
    if (isSame && this.#clock.monotonicMs() < known.untilMs) return known.depth;
    const depth = this.#count(state, Number.POSITIVE_INFINITY).then((all) => all.depth);
    const count = { depth, topics, replay, untilMs: Number.POSITIVE_INFINITY };
    this.#counts.set(group, count);
    const keepFor = (messages: number): void => {
      count.untilMs = this.#clock.monotonicMs() + Math.min(maxReuseMs, messages * reuseMsPerMessage);
    };
    depth.then(keepFor, () => keepFor(0));
    return depth;
  }

  async #count(state: GroupState, limit: number): Promise<Depth> {
    let depth = 0;
    let oldestMs: number | null = null;
    for await (const { hlc } of unsettledMessages(this.#store, state)) {
      oldestMs ??= hlcMs(hlc);
      if (++depth === limit) break;
    }
    return { depth, oldestMs };
  }
}
