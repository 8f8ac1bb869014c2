import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { maxWatermarks } from '@grapevine/shared/contracts/positions/watermarks.ts';
import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import type { ClosedLogs, NewestClosing } from '../closed-logs/closed-logs.ts';
import { LogSizes } from '../closed-logs/log-sizes.ts';
import type { Batch } from '../store/batch.ts';
import { readHead, readHeads } from '../store/head-record.ts';
import type { Change, KeyValueReader } from '../store/key-value.ts';
import type { Clocks } from './reading/read-progress.ts';

/** The end of a log. */
export type LogEnd = Pick<SignedHead, 'origin' | 'size' | 'hlc'>;

/**
 * How many of the newest closed logs `clocks` has to include, so that cursors can be built. A cursor has watermarks for
 * the `maxWatermarks` logs with the highest clock values, and one value for all other logs. It can also take over up to
 * `maxWatermarks` older watermarks from the previous cursor.
 */
const clocksInCursors = 2 * maxWatermarks + 1;

/**
 * The ends of all logs as the flushed data has them, in memory. Reads need the ends of all logs, and decoding 10,000 of
 * them takes longer than everything else that a read does.
 */
export class StoredHeads {
  readonly #reader: KeyValueReader;
  readonly #closedLogs: ClosedLogs;
  readonly #ends = new Map<string, LogEnd>();
  /** All origins, sorted. Undefined if one was added or removed. */
  #origins: readonly string[] | undefined;
  readonly #sizes: LogSizes;
  #messages = 0;
  /**
   * The logs that unflushed transactions change, each with the number of these transactions. Every call reads their
   * heads again, because such a transaction can become visible at any moment.
   */
  readonly #changing = new Map<string, number>();
  /** The changes to heads of each of these transactions. */
  readonly #unflushed = new Set<readonly Change[]>();
  /** Logs that have not changed since they were closed, the log with the newest entry first. */
  #closed: readonly LogEnd[] = [];
  #closing: NewestClosing | undefined;

  constructor(reader: KeyValueReader, closedLogs: ClosedLogs) {
    this.#reader = reader;
    this.#closedLogs = closedLogs;
    this.#sizes = new LogSizes(closedLogs);
    for (const { head } of readHeads(reader)) this.#set(head.origin, head);
  }

  /** Records the changes of a transaction before it is written. Returns a callback to run once it is flushed. */
  changing(batch: Batch): () => void {
    const changes = [...batch.changesTo('heads')];
    const origins = changes.map(({ key }) => toHex(key));
    this.#unflushed.add(changes);
    for (const origin of origins) this.#changing.set(origin, (this.#changing.get(origin) ?? 0) + 1);
    return () => {
      this.#refresh();
      this.#unflushed.delete(changes);
      for (const origin of origins) {
        const others = (this.#changing.get(origin) ?? 1) - 1;
        if (others === 0) this.#changing.delete(origin);
        else this.#changing.set(origin, others);
      }
    };
  }

  /** Forgets the unflushed transactions after they were lost. */
  forgetChanging(): void {
    this.#refresh();
    this.#changing.clear();
    this.#unflushed.clear();
  }

  /** Whether the ends include a transaction whose callback from `changing` has yet to run. */
  get isAhead(): boolean {
    const isVisible = ({ key, value }: Change): boolean => {
      const stored = this.#reader.get('heads', key);
      return stored === undefined || value === undefined ? stored === value : equalBytes(stored, value);
    };
    return this.#unflushed.values().some((changes) => changes.some(isVisible));
  }

  /** The number of entries in all logs. */
  get messages(): number {
    this.#refresh();
    return this.#messages;
  }

  /** The sizes of all logs, with one entry for the closed logs. */
  vector(): Vector {
    this.#refresh();
    return new Map(this.#sizes.summary());
  }

  /** The newest clock values, as many as cursors need. */
  clocks(): Clocks {
    const newest = this.#closedNow().slice(0, clocksInCursors);
    return new Map([...newest, ...this.open()].map(({ origin, hlc }) => [origin, hlc]));
  }

  /** Logs that are not closed, or have grown since, ordered by origin. */
  open(): readonly LogEnd[] {
    this.#refresh();
    return this.#endsOf([...this.#sizes.summary().keys()].sort());
  }

  /** All logs, ordered by origin. */
  all(): readonly LogEnd[] {
    this.#refresh();
    this.#origins ??= [...this.#ends.keys()].sort();
    return this.#endsOf(this.#origins);
  }

  /** Returns all logs with entries after this clock value, and perhaps some other logs. */
  *after(hlc: bigint): Generator<LogEnd> {
    yield* this.open();
    for (const end of this.#closedNow()) {
      if (end.hlc <= hlc) return;
      yield end;
    }
  }

  #closedNow(): readonly LogEnd[] {
    this.#refresh();
    const { closing } = this.#sizes;
    if (closing !== this.#closing) {
      this.#closing = closing;
      const { closed } = this.#closedLogs;
      this.#closed =
        closing === undefined ? [] : this.#endsOf(closed.keys()).toSorted((a, b) => (a.hlc > b.hlc ? -1 : 1));
    }
    return this.#closed;
  }

  #endsOf(origins: Iterable<string>): LogEnd[] {
    const ends: LogEnd[] = [];
    for (const origin of origins) {
      const end = this.#ends.get(origin);
      if (end !== undefined) ends.push(end);
    }
    return ends;
  }

  #refresh(): void {
    for (const origin of this.#changing.keys()) this.#set(origin, readHead(this.#reader, origin)?.head);
  }

  #set(origin: string, head: LogEnd | undefined): void {
    const before = this.#ends.get(origin);
    if (before?.size === head?.size && before?.hlc === head?.hlc) return;
    this.#messages += (head?.size ?? 0) - (before?.size ?? 0);
    if (before === undefined || head === undefined) this.#origins = undefined;
    if (head === undefined) {
      this.#ends.delete(origin);
      this.#sizes.delete(origin);
    } else {
      this.#ends.set(origin, { origin, size: head.size, hlc: head.hlc });
      this.#sizes.set(origin, head.size);
    }
  }
}
