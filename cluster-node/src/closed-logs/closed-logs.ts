import { closingPrefix, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { closedLogsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { LogPosition } from '../log/log-position.ts';
import type { OriginSize } from '../network/wire/messages.ts';
import { closingIn } from './closing-record.ts';

/** A record that closes logs. It becomes usable once this node has all entries that it closes. */
interface Closing {
  readonly writer: string;
  readonly seq: number;
  readonly previous: Closing | undefined;
  readonly logs: readonly OriginSize[];
  /** Logs in this closing and all earlier closings. */
  readonly count: number;
}

/** How a closing appears in a vector: as one pair of origin and size, which stands for all logs that it closes. */
export type NewestClosing = Readonly<OriginSize>;

/** Returns the number of flushed entries of a log. */
export type SizeOf = (origin: string) => number;

/**
 * The logs of nodes that are gone. Vectors name these logs together, by the last record of a chain in which each record
 * closes some more logs. So the length of vectors depends on the number of nodes, not on how many have been replaced.
 *
 * Closing a log does not end it: a closing only says how many entries the log had. If its node returns and writes more,
 * vectors name the log again. Therefore nothing depends on whether the node is really gone, and two nodes that write
 * closings at the same time do no harm.
 */
export class ClosedLogs {
  readonly #flushedSize: SizeOf;
  /** The usable closings, by the origin and size under which vectors name them: see `keyOf`. */
  readonly #known = new Map<string, Closing>();
  /** Records that cannot be used yet, by what they wait for: entries of a log, or the closing before. */
  readonly #waiting = new Map<string, LocalEntry[]>();
  /** The last closing of each writer. */
  readonly #lastOf = new Map<string, Closing>();
  /** The longest chain, its first closing first. */
  #chain: Closing[] = [];
  /** What the longest chain closes, in its order. */
  #sizes = new Map<string, number>();
  #newest: NewestClosing | undefined;
  /** This node's own closings that no other node has yet, and how much of its log other nodes have. */
  #uncopied: Closing[] = [];
  #copied: { readonly writer: string; readonly size: number } | undefined;

  constructor(flushedSize: SizeOf) {
    this.#flushedSize = flushedSize;
  }

  /** The closing that vectors name now: the last closing of the longest chain. */
  get newest(): NewestClosing | undefined {
    return this.#newest;
  }

  /** What the newest closing covers. */
  get closed(): Vector {
    return this.#sizes;
  }

  /** Forgets all closings, and loads the closings in these entries instead. */
  load(entries: Iterable<LocalEntry>): void {
    for (const all of [this.#known, this.#waiting, this.#lastOf, this.#sizes]) all.clear();
    this.#chain = [];
    this.#uncopied = [];
    this.#newest = undefined;
    for (const entry of entries) this.#add(entry);
  }

  /** Call this with the entries of each committed segment. */
  committed(origin: string, entries: readonly (LocalEntry | undefined)[]): void {
    for (const entry of entries) if (entry?.topic === closedLogsTopic) this.#add(entry);
    this.#retry(origin);
  }

  /** Returns a vector that covers the same, with one entry for all closed logs that it covers completely. */
  summarise(vector: Vector): Vector {
    const open = this.#chain.findIndex(
      ({ logs }) => !logs.every(({ origin, size }) => (vector.get(origin) ?? 0) >= size),
    );
    const covered = open === -1 ? this.#chain : this.#chain.slice(0, open);
    const last = covered.at(-1);
    if (last === undefined) return vector;
    const closed = open === -1 ? this.#sizes : sizesIn(covered);
    const summary = new Map([[entryOf(last.writer), last.seq + 1]]);
    for (const [origin, size] of vector) if (closed.get(origin) !== size) summary.set(origin, size);
    return summary;
  }

  /**
   * Returns a vector that covers the same, with an entry for each log. Closings that this node does not know stay in
   * it.
   */
  expand(vector: Vector): Vector {
    const closings = Array.from(vector, ([origin, size]) => this.#known.get(keyOf(origin, size)));
    if (closings.every((closing) => closing === undefined)) return vector;
    const logs = new Map<string, number>();
    const add = (origin: string, size: number): void => void logs.set(origin, Math.max(size, logs.get(origin) ?? 0));
    for (const closing of closings) for (const { origin, size } of allIn(closing)) add(origin, size);
    for (const [origin, size] of vector) if (!this.#known.has(keyOf(origin, size))) add(origin, size);
    return logs;
  }

  /**
   * Shortens a vector that names the newest closing: the result leaves out the logs that this closing covers. For such
   * a log, the reader's position is the size in `closed`. Returns undefined if the vector does not name the newest
   * closing, or names another closing that this node knows. If there is no closing yet, no log is left out as closed.
   */
  withNewest(vector: Vector): Map<string, number> | undefined {
    const rest = new Map<string, number>();
    for (const [origin, size] of vector) {
      const isNewest = origin === this.#newest?.origin && size === this.#newest.size;
      if (!isNewest && this.knows({ origin, size })) return undefined;
      if (size > (this.#sizes.get(origin) ?? 0)) rest.set(origin, size);
    }
    return this.#newest === undefined || rest.get(this.#newest.origin) === this.#newest.size ? rest : undefined;
  }

  /** Whether this node has everything that a closing covers. `closing` is its entry in a vector. */
  knows({ origin, size }: OriginSize): boolean {
    return this.#known.has(keyOf(origin, size));
  }

  /**
   * Whether `vector`, which names each log, includes everything that `required` covers. This node must have flushed
   * `vector`.
   */
  covers(vector: Vector, required: Vector): boolean {
    for (const [origin, size] of required) {
      if ((vector.get(origin) ?? 0) < size && !this.knows({ origin, size })) return false;
    }
    return true;
  }

  /**
   * Returns logs in the order in which readers should get them: closed logs first, in the order of the closings. A
   * vector in the middle of the closed logs then names few logs.
   */
  inOrder<Log extends { readonly origin: string }>(logs: readonly Log[]): readonly Log[] {
    if (this.#sizes.size === 0) return logs;
    const byOrigin = new Map(logs.map((log) => [log.origin, log]));
    const closed = [...this.#sizes.keys()].flatMap((origin) => byOrigin.get(origin) ?? []);
    return [...closed, ...logs.filter(({ origin }) => !this.#sizes.has(origin))];
  }

  /**
   * Returns the closing that the next closing of `writer` continues, and what is closed up to there. The later of two
   * closings of one writer must cover the earlier closing, because tokens are combined by taking the higher number.
   * Returns undefined while an earlier closing cannot be used, because this node has lost some of what it closes.
   */
  continuedBy(writer: string): { readonly previous: LogPosition | undefined; readonly closed: Vector } | undefined {
    if (this.#waiting.values().some((entries) => entries.some(({ origin }) => origin === writer))) return undefined;
    const own = this.#lastOf.get(writer);
    const newest = this.#chain.at(-1);
    if (own === undefined || this.#chain.includes(own)) return { previous: positionOf(newest), closed: this.#sizes };
    return { previous: positionOf(own), closed: sizesIn([...chainOf(own)].reverse()) };
  }

  /**
   * Records that other nodes have the first `size` entries of this node's own log, whose origin is `writer`. Vectors
   * name this node's closings only up to that size: otherwise, if this node's disk were lost, no node would understand
   * the tokens of its clients.
   */
  copied(writer: string, size: number): void {
    this.#copied = { writer, size };
    for (const closing of this.#uncopied.splice(0)) this.#name(closing);
  }

  #add(entry: LocalEntry): void {
    const record = closingIn(entry);
    if (record === undefined) return;
    const before = record.previous && keyOf(entryOf(record.previous.origin), record.previous.seq + 1);
    const previous = before === undefined ? undefined : this.#known.get(before);
    const missing =
      before !== undefined && previous === undefined
        ? before
        : record.logs.find(({ origin, size }) => this.#flushedSize(origin) < size)?.origin;
    if (missing !== undefined) {
      this.#waiting.set(missing, [...(this.#waiting.get(missing) ?? []), entry]);
      return;
    }
    const { origin: writer, seq } = entry;
    const { logs } = record;
    this.#use({ writer, seq, previous, logs, count: (previous?.count ?? 0) + logs.length });
  }

  #use(closing: Closing): void {
    const { writer, seq } = closing;
    const key = keyOf(entryOf(writer), seq + 1);
    this.#known.set(key, closing);
    if (seq >= (this.#lastOf.get(writer)?.seq ?? 0)) this.#lastOf.set(writer, closing);
    this.#name(closing);
    this.#retry(key);
  }

  /** Lets vectors name a closing if it ends the longest chain. */
  #name(closing: Closing): void {
    const { writer, seq, previous, logs } = closing;
    if (writer === this.#copied?.writer && seq >= this.#copied.size) {
      this.#uncopied.push(closing);
      return;
    }
    const newest = this.#chain.at(-1);
    if (previous === newest) {
      this.#chain.push(closing);
      for (const { origin, size } of logs) this.#sizes.set(origin, size);
    } else if (newest === undefined || isLonger(closing, newest)) {
      this.#chain = [...chainOf(closing)].reverse();
      this.#sizes = sizesIn(this.#chain);
    }
    if (this.#chain.at(-1) === closing) this.#newest = { origin: entryOf(writer), size: seq + 1 };
  }

  #retry(missing: string): void {
    const entries = this.#waiting.get(missing);
    if (entries === undefined) return;
    this.#waiting.delete(missing);
    for (const entry of entries) this.#add(entry);
  }
}

/** Returns the pseudo-origin under which vectors name the closings of this writer. */
function entryOf(writer: string): string {
  return closingPrefix + writer.slice(0, -closingPrefix.length);
}

function keyOf(origin: string, size: number): string {
  return `${origin}/${size}`;
}

function positionOf(closing: Closing | undefined): LogPosition | undefined {
  return closing && { origin: closing.writer, seq: closing.seq };
}

/** Every node prefers the same chain. */
function isLonger(a: Closing, b: Closing): boolean {
  return a.count === b.count ? a.writer < b.writer : a.count > b.count;
}

/** The closing and all earlier closings of its chain, the latest first. */
function* chainOf(closing: Closing | undefined): Generator<Closing> {
  for (let one = closing; one !== undefined; one = one.previous) yield one;
}

function* allIn(closing: Closing | undefined): Generator<OriginSize> {
  for (const { logs } of chainOf(closing)) yield* logs;
}

/** What these closings close, in their order. A later closing can name a log again, with more entries. */
function sizesIn(closings: readonly Closing[]): Map<string, number> {
  return new Map(closings.flatMap(({ logs }) => logs.map(({ origin, size }) => [origin, size])));
}
