import type { NodeHost } from '../machine/node-host.ts';
import type { Time } from '../machine/time.ts';

/** The faults after which the manual promises less. */
export type Harm = 'lost disk' | 'damage' | 'wrong rule' | 'wrong clock' | 'cut off';

/** A write, as its caller knows it. */
export interface Written {
  readonly startedMs: number;
  readonly heldBy: number;
  /** Undefined if the response does not name the log. */
  readonly origin?: string;
}

/** The exceptions in docs/reference/guarantees.md, and whether the faults of a run allow them. */
export class Excuses {
  readonly #time: Time;
  readonly #suspect: NodeHost;
  readonly #spans: { readonly harm: Harm; endMs: number }[] = [];

  constructor(time: Time, suspect: NodeHost) {
    this.#time = time;
    this.#suspect = suspect;
  }

  /** The harm lasts until the result is disposed. */
  begin(harm: Harm): Disposable {
    const span = { harm, endMs: Number.POSITIVE_INFINITY };
    this.#spans.push(span);
    return {
      [Symbol.dispose]: () => {
        span.endMs = this.#time.nowMs;
      },
    };
  }

  /** Whether this harm has lasted until `sinceMs` or later. */
  had(harm: Harm, sinceMs = 0): boolean {
    return this.#spans.some((span) => span.harm === harm && span.endMs >= sinceMs);
  }

  /** A lost disk or a wrong rule costs "the messages that no other node had yet". */
  mayBeLost({ startedMs, heldBy, origin }: Written): boolean {
    const isOnlyAtSuspect = heldBy < 2 && (origin === undefined || this.#suspect.origins.has(origin));
    return isOnlyAtSuspect && (this.had('lost disk', startedMs) || this.had('wrong rule', startedMs));
  }

  /** If a node with a wrong clock "is also cut off, its messages can expire early". */
  mayExpireEarly({ startedMs, origin = '' }: Written): boolean {
    return this.#suspect.origins.has(origin) && this.had('wrong clock', startedMs) && this.had('cut off');
  }

  /** "Use the same rules on every node, or the nodes show different messages", until the node has fetched them again. */
  get readsMayLack(): boolean {
    return this.had('wrong rule');
  }

  allowsError(code: string): boolean {
    if (code === 'INTERNAL_AUTH_FAILED') return this.had('wrong clock');
    return code === 'DATA_DAMAGED' && this.had('damage');
  }
}
