import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import { nobleTreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import { encodeRecord, refusalBytes } from '../records/record-bytes.ts';
import type { RefusalsRecord, RefusedCall } from '../records/records.ts';

/**
 * How long a refusal is kept at least, in milliseconds. Callers are promised ten minutes; the rest covers the wait for
 * the response, and the difference between correct clocks.
 */
const refusalMs = 11 * 60_000;
/** Refusals are forgotten together with the other refusals of the same period, in milliseconds. */
const periodMs = 30_000;
/**
 * The most refusals in the memory of a node, 80 bytes each. One author can have half of them, which is enough for 1,400
 * a second.
 */
const maxRefusals = 2_000_000;

interface Period {
  readonly calls: Set<string>;
  readonly countsByAuthor: Map<string, number>;
  /**
   * The monotonic time at which the period can be forgotten; undefined if the period has grown since the last
   * `advance`.
   */
  endMs: number | undefined;
}

/**
 * The conditional publishes that owners have refused lately, as far as the records on this node's disk say. An earlier
 * attempt of such a call may still be on its way, and any condition can become true again: a key ends, a message
 * arrives, or its successor is erased.
 */
export class Refusals {
  readonly #usualMs: () => number;
  readonly #limit: number;
  /** By the wall-clock time at which they end. */
  readonly #periods = new Map<number, Period>();

  /** `usualMs` returns the wall-clock time that most members show. */
  constructor(usualMs: () => number, limit = maxRefusals) {
    this.#usualMs = usualMs;
    this.#limit = limit;
  }

  apply({ atMs, refused }: RefusalsRecord): void {
    // A node that starts or catches up reads the records of an hour at once, so old periods have to go here too.
    // Their age is measured from the earlier of two times, so that one clock that is ahead cannot drop them early.
    const oldMs = Math.min(atMs, this.#usualMs()) - refusalMs;
    for (const untilMs of this.#periods.keys()) if (untilMs <= oldMs) this.#periods.delete(untilMs);
    const period = this.#periods.getOrInsertComputed(Math.ceil(atMs / periodMs) * periodMs, newPeriod);
    period.endMs = undefined;
    for (const { author, call } of refused) {
      if (period.calls.has(call)) continue;
      period.calls.add(call);
      period.countsByAuthor.set(author, (period.countsByAuthor.get(author) ?? 0) + 1);
    }
  }

  /** Forgets the refusals that this node has had for long enough. */
  advance(monotonicMs: number): void {
    for (const [untilMs, period] of this.#periods) {
      period.endMs ??= monotonicMs + refusalMs;
      if (period.endMs <= monotonicMs) this.#periods.delete(untilMs);
    }
  }

  /**
   * Whether a record is old enough to be erased, by the time of most members. If a node went by its own clock and that
   * clock were ahead, the node would erase the record early, and would not know these refusals after its next start.
   */
  isObsolete({ atMs }: RefusalsRecord): boolean {
    return this.#usualMs() > atMs + refusalMs;
  }

  has({ call }: RefusedCall): boolean {
    return this.#periods.values().some(({ calls }) => calls.has(call));
  }

  /**
   * An author may have only as many refusals as the free capacity that is left. So the more refusals an author has, the
   * sooner it is stopped, and capacity remains for other authors (Choudhury and Hahne, "Dynamic queue length
   * thresholds", 1998). Nothing is ever evicted.
   */
  hasCapacityFor({ author }: RefusedCall): boolean {
    let room = this.#limit;
    for (const { calls, countsByAuthor } of this.#periods.values())
      room -= calls.size + (countsByAuthor.get(author) ?? 0);
    return room > 0;
  }
}

function newPeriod(): Period {
  return { calls: new Set(), countsByAuthor: new Map(), endMs: undefined };
}

/** `terms` are what all attempts of a call have in common. */
export function refusedCall(author: string, terms: readonly (string | null)[]): RefusedCall {
  return { author: digestOf(author, refusalBytes.author), call: digestOf([author, ...terms], refusalBytes.call) };
}

const encoder = new TextEncoder();

function digestOf(value: unknown, bytes: number): string {
  return toHex(nobleTreeHash.leaf(encoder.encode(JSON.stringify(value))).subarray(0, bytes));
}

/** Returns the records with which the node `name` writes refusals down. */
export function refusalDrafts(refused: readonly RefusedCall[], atMs: number, name: string): EntryDraft[] {
  const fields = { topic: queuesTopic, author: `node:${name}`, contentType: 'application/octet-stream', headers: {} };
  return encodeRecord({ kind: 'refusals', atMs, refused }).map((body) => ({ ...fields, body }));
}
