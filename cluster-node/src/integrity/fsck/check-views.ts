import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hlcToHex } from '@grapevine/shared/log/hlc.ts';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import { readHead } from '../../store/head-record.ts';
import { Indexes } from '../../store/indexes/indexes.ts';
import type { KeyValueReader, Table } from '../../store/key-value.ts';
import { everything, topicKey, topicOfKey } from '../../store/keys.ts';
import { hasLaterViews } from '../../store/schema.ts';
import { checkSegmentViews, type ViewFinding } from '../../views/segment-views.ts';
import { allRecords, decodeRecord } from '../../views/state-records.ts';
import { addToDigest, decodeTopicRecord, emptyTopic, type TopicRecord } from '../../views/topic-record.ts';
import type { FoundSegment } from '../corruption/read-segment.ts';
import type { Problems } from './problems.ts';

/** Compares the views with the logs. Memory grows with the number of topics, and by eight bytes per message. */
export class ViewsCheck {
  readonly #data: KeyValueReader;
  readonly #problems: Problems;
  readonly #indexes = new Indexes();
  readonly #topics = new Map<string, TopicRecord>();
  /** Whether the data has the states of topics. The next start builds them for data of release 0.1.0. */
  readonly #hasStates: boolean;
  #postings = 0;
  #hidden = 0;
  /** Visible messages with a key. */
  #keyed = 0;

  constructor(data: KeyValueReader, problems: Problems) {
    this.#data = data;
    this.#problems = problems;
    this.#hasStates = hasLaterViews(data);
    problems.attempt('Indexes', () => {
      this.#indexes.load(data);
      this.#indexes.ids.invert(data);
      this.#indexes.keys.invert(data);
    });
  }

  /** Checks the views of one segment. */
  add(found: FoundSegment): void {
    const { origin, firstSeq } = found.segment;
    this.#problems.attempt(`Views of segment ${origin}/${firstSeq}`, () => this.#check(found));
  }

  /**
   * Checks totals after all segments were added. Skips this if `unread` entries are missing, because the totals are
   * then unknown.
   */
  finish(unread: number, onProgress: OnProgress): void {
    if (unread > 0) {
      this.#problems.add(`Topics: not compared with the logs, since ${unread} of their entries cannot be read.`);
      return;
    }
    this.#problems.attempt('Topics', () => this.#checkTopics());
    // A message with a key has one or two records in the state of its topic.
    const total = this.#postings + this.#hidden + 2 * this.#keyed;
    using records = new StepCounter(onProgress, 'counting records of the views', total);
    this.#problems.attempt('Postings', () => this.#checkCount('postings', this.#postings, records));
    this.#problems.attempt('Hidden duplicates', () => this.#checkCount('hidden', this.#hidden, records));
    if (this.#hasStates) this.#problems.attempt('States of topics', () => this.#checkStates(records));
  }

  #check(found: FoundSegment): void {
    const { origin, firstSeq } = found.segment;
    const ordinal = readHead(this.#data, origin)?.ordinal ?? 0;
    const { findings, visible, topics, hidden } = checkSegmentViews(this.#data, this.#indexes, found, ordinal);
    for (const finding of findings) {
      if (finding.kind !== 'state' || this.#hasStates) this.#problems.add(describe(finding, origin, firstSeq));
    }
    for (const { entry, id, bytes } of visible) this.#count(entry, id, bytes);
    this.#postings += topics;
    this.#hidden += hidden;
  }

  #count({ topic, hlc, key }: LocalEntry, id: Uint8Array, bytes: number): void {
    if (key !== undefined) this.#keyed += 1;
    const before = this.#topics.get(topic) ?? { ...emptyTopic, digest: emptyTopic.digest.slice() };
    addToDigest(before.digest, id);
    const lastHlc = hlc > before.lastHlc ? hlc : before.lastHlc;
    const { count, digest } = before;
    this.#topics.set(topic, { count: count + 1, bytes: before.bytes + bytes, digest, lastHlc });
  }

  #checkTopics(): void {
    for (const [key, value] of this.#data.range('topics', everything)) {
      const name = topicOfKey(key);
      if (!this.#topics.has(name)) this.#problems.add(`Topic ${name}: it is listed, but has no visible messages.`);
      const found = decodeTopicRecord(name, value);
      const expected = this.#topics.get(name) ?? emptyTopic;
      if (
        found.count !== expected.count ||
        found.bytes !== expected.bytes ||
        found.lastHlc !== expected.lastHlc ||
        !equalBytes(found.digest, expected.digest)
      ) {
        this.#problems.add(`Topic ${name}: expected ${describeTopic(expected)}, found ${describeTopic(found)}.`);
      }
    }
    for (const name of this.#topics.keys()) {
      if (this.#data.get('topics', topicKey(name)) === undefined)
        this.#problems.add(`Topic ${name}: it is not listed.`);
    }
  }

  /** Counts the records in the states of topics, and reports a problem if the counts do not match the logs. */
  #checkStates(records: StepCounter): void {
    const found = { newest: 0, older: 0, shown: 0, ended: 0 };
    for (const record of this.#data.range('meta', allRecords)) {
      const { kind, message } = decodeRecord(...record);
      found[kind] += 1;
      records.add(1);
      if (kind === 'newest' && message.endsKey) found.ended += 1;
    }
    const { newest, older, shown, ended } = found;
    if (newest + older !== this.#keyed)
      this.#problems.add(`States of topics: expected ${this.#keyed} messages with a key, found ${newest + older}.`);
    if (shown !== newest - ended)
      this.#problems.add(`States of topics: expected ${newest - ended} current messages, found ${shown}.`);
  }

  /**
   * Finds extra records: all expected records were looked up before, so an equal count means that there are no extra
   * records.
   */
  #checkCount(table: Table, expected: number, records: StepCounter): void {
    let found = 0;
    for (const _ of this.#data.range(table, everything)) {
      found += 1;
      records.add(1);
    }
    if (found !== expected) this.#problems.add(`Table ${table}: expected ${expected} records, found ${found}.`);
  }
}

function describe(finding: ViewFinding, origin: string, firstSeq: number): string {
  switch (finding.kind) {
    case 'index': {
      const what = finding.index === 'ids' ? 'id' : 'idempotency key';
      return `Entry ${origin}/${finding.position.seq}: not found by its ${what}.`;
    }
    case 'mark': {
      const expected = finding.isHidden ? 'hidden' : 'shown';
      return `Entry ${origin}/${finding.seq}: expected it to be ${expected}, but it is not.`;
    }
    case 'state':
      return `Entry ${origin}/${finding.entry.seq}: the state of topic ${finding.entry.topic} has missing or wrong records about it.`;
    case 'posting':
      return `Topic ${finding.topic}: its entries in segment ${origin}/${firstSeq} have a missing or wrong posting.`;
  }
}

function describeTopic({ count, bytes, digest, lastHlc }: TopicRecord): string {
  return `${count} messages of ${bytes} bytes with digest ${toHex(digest)} until ${hlcToHex(lastHlc)}`;
}
