import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { NodeHost } from '../machine/node-host.ts';
import type { Time } from '../machine/time.ts';

/** The faults after which the manual promises less. */
export type Harm =
  | 'lost disk'
  | 'corruption'
  | 'corrupted message'
  | `wrong option ${string}`
  | 'wrong clock'
  | 'inexact clock'
  | 'unnoticed clock'
  | 'cut off'
  | 'fork';

/** For this long, a BFF may still report that the nodes did not accept it, in milliseconds. */
const rememberedMs = 10_000;

/**
 * Clocks that differ by up to 30 s count as right. One that runs fast gains up to 10 s more until the next comparison,
 * whose times are rounded to seconds.
 */
const toleratedMs = 41_000;

/**
 * The correction of a clock is a jump too. Until the next comparison, its node dates messages "by the times that the
 * other nodes have last reported", and a report may have arrived late.
 */
const comparisonMs = 10_000;

/** A write, as its caller knows it. */
export interface Written {
  readonly startedMs: number;
  readonly heldBy: number;
  /** Undefined if the response does not name the log. */
  readonly origin?: string;
  readonly seq?: number;
}

interface Span {
  readonly harm: Harm;
  endMs: number;
}

/** The exceptions in docs/reference/guarantees.md, and whether the faults of a run allow them. */
export class Excuses {
  readonly #time: Time;
  readonly #suspect: NodeHost;
  readonly #nodes: readonly NodeHost[];
  readonly #spans: Span[] = [];

  constructor(time: Time, suspect: NodeHost, nodes: readonly NodeHost[]) {
    this.#nodes = nodes;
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

  /** A lost disk costs "the messages that no other node had yet", and a fork one of its histories. */
  mayBeLost({ startedMs, heldBy, origin, seq = Number.POSITIVE_INFINITY }: Written): boolean {
    if (this.had('fork', startedMs) && (origin === undefined || this.#suspect.origins.has(origin))) return true;
    if (heldBy > 1 || (origin !== undefined && !this.#suspect.origins.has(origin))) return false;
    if (!this.had('lost disk', startedMs)) return false;
    return !this.#nodes.some((node) => node !== this.#suspect && node.disk.hasCopied(origin ?? '', seq));
  }

  /** The nodes that prune and have had a message, but got the record of its erasure only after that was gone too. */
  nodesThatMissed({ origin, seq }: Pick<Message, 'origin' | 'seq'>, erasureToken: string): NodeHost[] {
    const ends = [...decodeToken(erasureToken)];
    return this.#nodes.filter(({ config, disk }) => {
      if (config.node.pruneAfterSeconds === undefined || !disk.hasCopied(origin, seq)) return false;
      return ends.some(([log, size]) => disk.mostFlushed(log) >= size && !disk.hasCopied(log, size - 1));
    });
  }

  /**
   * By how much the time may be wrong by which a node has dated a message or started a job since `sinceMs`. There is no
   * limit while "no other node can tell it".
   */
  clockErrorMs(sinceMs = 0): number {
    if (this.had('unnoticed clock', sinceMs)) return Number.POSITIVE_INFINITY;
    return this.had('inexact clock', sinceMs - comparisonMs) ? toleratedMs : 0;
  }

  /** The branches of a fork have different messages, and can displace those of other logs. */
  get readsMayLack(): boolean {
    return this.had('fork');
  }

  /** `sinceMs` is when the call began. */
  allowsError(code: string, sinceMs: number): boolean {
    if (code === 'WRONG_DATE') return this.had('wrong clock', sinceMs);
    if (code === 'INTERNAL_AUTH_FAILED') return this.had('wrong clock', sinceMs - rememberedMs);
    // A node applies its own limits.
    if (code === 'PAYLOAD_TOO_LARGE') return this.had('wrong option node.maxBodyBytes', sinceMs);
    return (code === 'DATA_DAMAGED' || code === 'QUARANTINED') && this.had('corruption');
  }
}
