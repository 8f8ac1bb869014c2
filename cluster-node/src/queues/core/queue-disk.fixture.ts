import type { MessageFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { nextRunMs, type Repetition } from '@grapevine/shared/contracts/queues/repetition.ts';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LogPosition } from '../../log/log-position.ts';
import { compareMessages } from '../../views/postings.ts';
import type { CompleteEntry } from '../../views/stored-entry.ts';
import { isSkippedBy } from './groups/job-filter.ts';
import type { JobResult, ResultReader } from './jobs/job-result.ts';
import type { MessagePosition, MessageReader, Priority } from './message.ts';
import type { KeyReader } from './plans/conditions.ts';
import type { StoredPlan } from './plans/plan.ts';
import { planIn } from './plans/plan-bytes.ts';
import { decodeRecord } from './records/record-bytes.ts';
import type { LogRanges, PlacedRecord, QueueRecord } from './records/records.ts';
import { isAt } from './waiting/job-copies.ts';

export interface SimMessage {
  readonly kind: 'message';
  /** The same on all disks. */
  readonly id: number;
  readonly topic: string;
  readonly hlc: bigint;
  readonly key: string | undefined;
  readonly author?: string;
  readonly priority: Priority;
  readonly deliverAtMs: number;
  readonly repetition?: Repetition;
  readonly onlyGroup?: string;
  readonly keepsResult?: boolean;
  /** Messages with the same idempotency key are copies of one publish. */
  readonly idempotencyKey?: string;
}

/** A plan, or a message of which the key matters. */
export interface WholeEntry extends CompleteEntry {
  readonly kind: 'entry';
}

export type SimEntry =
  | SimMessage
  | WholeEntry
  | { readonly kind: 'record'; readonly record: QueueRecord }
  | JobResult
  | { readonly kind: 'erased' };

export function entryOf(record: QueueRecord | JobResult): SimEntry {
  return record.kind === 'result' ? record : { kind: 'record', record };
}

/** The logs on a node's disk, without segments and signatures: the queues rely only on their order and sizes. */
export class QueueDisk implements MessageReader, ResultReader, KeyReader {
  /** The ids of the messages that cannot be read. */
  readonly corrupted = new Set<number | string>();
  /** The ids of the messages whose bodies are in an archive that does not respond. */
  readonly archived = new Set<number>();
  /** The idempotency keys of the messages whose erasure was requested. */
  erasures: ReadonlySet<string | undefined> = new Set();
  readonly #logs: Map<string, SimEntry[]>;

  constructor(logs: ReadonlyMap<string, readonly SimEntry[]> = new Map()) {
    this.#logs = new Map(Array.from(logs, ([origin, log]) => [origin, [...log]]));
  }

  copy(): QueueDisk {
    return new QueueDisk(this.#logs);
  }

  size(origin: string): number {
    return this.#logs.get(origin)?.length ?? 0;
  }

  vector(): Map<string, number> {
    return new Map(Array.from(this.#logs, ([origin, { length }]) => [origin, length]));
  }

  /** Appends entries that continue the log. Entries that are there already are ignored. */
  append(origin: string, firstSeq: number, entries: readonly SimEntry[]): void {
    const log = this.#logs.get(origin) ?? [];
    this.#logs.set(origin, log);
    if (firstSeq <= log.length) log.push(...entries.slice(log.length - firstSeq));
  }

  from(origin: string, seq: number, limit: number): readonly SimEntry[] {
    return this.#logs.get(origin)?.slice(seq, seq + limit) ?? [];
  }

  /** All records at or after the positions of `since`. */
  records(since: Vector): PlacedRecord[] {
    const records: PlacedRecord[] = [];
    for (const [origin, log] of this.#logs) {
      for (let seq = since.get(origin) ?? 0; seq < log.length; seq++) {
        const entry = log[seq];
        const isEncoded = entry?.kind === 'entry' && entry.entry.topic === queuesTopic;
        const record = isEncoded ? decodeRecord(entry.entry.body) : entry?.kind === 'record' && entry.record;
        if (record) records.push({ origin, seq, record });
      }
    }
    return records;
  }

  /** All plans at or after the positions of `since`. */
  plans(since: Vector): StoredPlan[] {
    return this.entries(since).flatMap(({ entry }) => planIn(entry) ?? []);
  }

  entries(since: Vector = new Map()): WholeEntry[] {
    const entries: WholeEntry[] = [];
    for (const [origin, log] of this.#logs) {
      for (let seq = since.get(origin) ?? 0; seq < log.length; seq++) {
        const entry = log[seq];
        if (entry?.kind === 'entry') entries.push(entry);
      }
    }
    return entries;
  }

  /** The visible messages of a key in topic order: of the messages with one idempotency key, only the first. */
  history(topic: string, key: string): WholeEntry[] {
    const hidden = new Set(this.erasures);
    return this.entries()
      .filter(({ entry }) => entry.key === key && entry.topic === topic)
      .sort((a, b) => compareMessages(a.entry, b.entry))
      .filter(({ entry }) => !hidden.has(entry.idempotencyKey) && hidden.add(entry.idempotencyKey));
  }

  newest(topic: string, key: string): ReturnType<KeyReader['newest']> {
    return this.#unlessCorrupted(this.history(topic, key).at(-1));
  }

  first(author: string, idempotencyKey: string): ReturnType<KeyReader['first']> {
    const [first] = this.entries()
      .filter(({ entry }) => entry.idempotencyKey === idempotencyKey && entry.author === author)
      .sort((a, b) => compareMessages(a.entry, b.entry));
    return this.erasures.has(idempotencyKey) ? undefined : this.#unlessCorrupted(first);
  }

  copiesOf(id: string): string[] {
    const messages = this.entries();
    const { author, idempotencyKey } = messages.find((message) => message.id === id)?.entry ?? {};
    if (idempotencyKey === undefined) return [id];
    return messages
      .filter(({ entry }) => entry.idempotencyKey === idempotencyKey && entry.author === author)
      .map((copy) => copy.id);
  }

  #unlessCorrupted(message: WholeEntry | undefined): WholeEntry | undefined | 'damaged' {
    return message !== undefined && this.corrupted.has(message.id) ? 'damaged' : message;
  }

  canCopy({ origin, seq }: LogPosition): boolean {
    const entry = this.#logs.get(origin)?.[seq];
    return entry?.kind !== 'message' || !(this.corrupted.has(entry.id) || this.archived.has(entry.id));
  }

  /** Removes the end of a log. */
  cut(origin: string, size: number): void {
    this.#logs.get(origin)?.splice(size);
  }

  /** Erases records, as retention does with the internal topic. Returns how many. */
  erase(isObsolete: (record: PlacedRecord) => boolean): number {
    const obsolete = this.records(new Map()).filter(isObsolete);
    for (const position of obsolete) this.eraseAt(position);
    return obsolete.length;
  }

  eraseAt({ origin, seq }: LogPosition): void {
    this.#logs.get(origin)?.splice(seq, 1, { kind: 'erased' });
  }

  messages(): { readonly position: LogPosition; readonly message: SimMessage }[] {
    return Array.from(this.#logs, ([origin, log]) =>
      log.flatMap((entry, seq) => (entry.kind === 'message' ? [{ position: { origin, seq }, message: entry }] : [])),
    ).flat();
  }

  read(...[topics, after, limit, , filter]: Parameters<MessageReader['read']>): ReturnType<MessageReader['read']> {
    const unread: MessagePosition[] = [];
    for (const [origin, log] of this.#logs) {
      for (let seq = after.get(origin) ?? 0; seq < log.length; seq++) {
        const position = this.find(topics, { origin, seq }, filter);
        if (position !== undefined && !this.#isHidden(position)) unread.push(position);
      }
    }
    unread.sort((a, b) => (a.hlc === b.hlc ? (a.origin < b.origin ? -1 : 1) : a.hlc < b.hlc ? -1 : 1));
    const reached = this.vector();
    // Backwards, so that the first one that is left decides.
    for (const { origin, seq } of unread.slice(limit).reverse()) reached.set(origin, seq);
    return { positions: unread.slice(0, limit), reached };
  }

  nextRunMs = nextRunMs;

  isErased({ origin, seq }: LogPosition): boolean {
    return this.#logs.get(origin)?.[seq]?.kind === 'erased';
  }

  resultsOf(group: string, { origin, seq }: LogPosition): JobResult[] {
    const isWanted = (entry: SimEntry): entry is JobResult =>
      entry.kind === 'result' && entry.seq === seq && entry.origin === origin && entry.group === group;
    return [...this.#logs.values()].flatMap((log) => log.filter(isWanted));
  }

  /** All owners here write results. */
  deadLetterOf(): undefined {}

  before(wallMs: number): Vector {
    const isEarlier = (entry: SimEntry): boolean => entry.kind === 'message' && entry.hlc < BigInt(wallMs) << 16n;
    return new Map(Array.from(this.#logs, ([origin, log]) => [origin, log.findLastIndex(isEarlier) + 1]));
  }

  find(topics: readonly string[], position: LogPosition, filter?: MessageFilter): MessagePosition | undefined {
    const found = this.#describe(topics, position, filter);
    const copies = this.#copiesAt(position)
      .filter((copy) => !isAt(copy, position))
      .flatMap((copy) => this.#describe(topics, copy, filter) ?? []);
    return found === undefined || copies.length === 0 ? found : { ...found, copies };
  }

  hiddenIn(logs: readonly LogRanges[]): LogPosition[] {
    const positions = logs.flatMap(({ origin, ranges }) =>
      ranges.flatMap(([from, end]) => Array.from({ length: end - from }, (_, i) => ({ origin, seq: from + i }))),
    );
    return positions.filter((position) => this.#isHidden(position));
  }

  /** In topic order. Empty for a message without an idempotency key. */
  #copiesAt({ origin, seq }: LogPosition): LogPosition[] {
    const entry = this.#logs.get(origin)?.[seq];
    if (entry?.kind !== 'message' || entry.idempotencyKey === undefined) return [];
    return this.messages()
      .filter(({ message }) => message.idempotencyKey === entry.idempotencyKey)
      .map(({ position, message }) => ({ ...position, hlc: message.hlc }))
      .sort(compareMessages);
  }

  #isHidden(position: LogPosition): boolean {
    return !isAt(this.#copiesAt(position)[0] ?? position, position);
  }

  #describe(
    topics: readonly string[],
    { origin, seq }: LogPosition,
    filter?: MessageFilter,
  ): MessagePosition | undefined {
    const log = this.#logs.get(origin) ?? [];
    const isOurs = (entry: SimEntry | undefined): entry is SimMessage =>
      entry?.kind === 'message' && topics.includes(entry.topic);
    const entry = log[seq];
    if (!isOurs(entry)) return undefined;
    let from = seq;
    while (from > 0 && (!isOurs(log[from - 1]) || this.#isHidden({ origin, seq: from - 1 }))) from--;
    const { hlc, key, author = '', priority, deliverAtMs, repetition, onlyGroup, keepsResult = false } = entry;
    if (this.corrupted.has(entry.id))
      return { origin, seq, hlc, key: undefined, priority: 1, deliverAtMs: 0, from, isCorrupted: true };
    const isSkipped = isSkippedBy(filter, { key, author, headers: {} });
    return { origin, seq, hlc, key, priority, deliverAtMs, repetition, onlyGroup, isSkipped, keepsResult, from };
  }
}
