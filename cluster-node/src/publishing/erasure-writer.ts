import type { ErasedMessage } from '@grapevine/shared/contracts/node-api.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import { LRUCache } from 'lru-cache';
import type { EntryDraft } from '../log/entry-draft.ts';
import { unlessCorrupted } from '../store/corruption.ts';
import type { WriteKind } from '../store/disk/reserve-shares.ts';
import { endRecord } from '../views/erasure/ended-repetitions.ts';
import { spentKeyOf } from '../views/erasure/erased-publishes.ts';
import { type Versions, versionsRecord } from '../views/erasure/erased-versions.ts';
import { keyRecord } from '../views/erasure/key-record.ts';
import { erasureRecord } from '../views/erasure/requested-erasures.ts';
import type { Views } from '../views/views.ts';
import { type KnownEntry, knownEntry, type Publisher, type PublishOutcome, type WriteConcern } from './publisher.ts';

const onOwnDisk: WriteConcern = { acks: 1, timeoutMs: 0 };
/**
 * Messages whose erasure one requester writes at a time. Concurrent writes share a transaction, which takes about a
 * millisecond per message at every node, and which all publishes wait for.
 */
const maxWritingIds = 100;
/** Erasures that wait for their turn. This many lists of 100 ids take about 30 MB. */
const maxWaiting = 4_096;
/** The longest pause after `maxWritingIds` messages, in milliseconds, so that requests report progress in time. */
const maxPauseMs = 500;
/** Requesters whose pauses are remembered. Far fewer can erase within `maxPauseMs`. */
const maxPausing = 10_000;

interface Write {
  readonly requester: string;
  /** The records that erase the messages, once they are flushed. */
  readonly records: Promise<readonly KnownEntry[]>;
}

/**
 * Writes the records that erase messages. Writes no record for messages that are erased already, or are being erased:
 * these records count against no quota, so repeated requests could otherwise grow the log without a limit.
 */
export class ErasureWriter {
  readonly #views: Views;
  readonly #publisher: Publisher;
  readonly #agreedClock: Clock;
  /** The writes in progress, by the ids that they erase. Limited by `maxWritingIds` per requester. */
  readonly #writing = new Map<string, Write>();
  /** Lets the erasures of a requester begin in order. An erasure stays in line even if its caller has left. */
  readonly #turns = new Turns(1);
  readonly #waiting = new Quota('waiting erasures', Number.POSITIVE_INFINITY, maxWaiting);
  /** The monotonic time at which each requester's next erasure may begin. */
  readonly #resumeAtMs = new LRUCache<string, number>({ max: maxPausing });

  constructor(views: Views, publisher: Publisher, agreedClock: Clock) {
    this.#views = views;
    this.#publisher = publisher;
    this.#agreedClock = agreedClock;
  }

  /**
   * See `ClusterNode.erase`. The results describe the records that erase the messages, whether this call or an earlier
   * call wrote them.
   */
  async erase(
    requester: string,
    ids: readonly string[],
    concern: WriteConcern,
    versions: readonly Versions[],
  ): Promise<PublishOutcome> {
    using _wait = this.#publisher.reserveWait(requester, concern);
    const release = this.#waiting.take(requester);
    const { records } = await this.#turns.run(requester, () => this.#begin(requester, ids, versions)).finally(release);
    return await this.#publisher.awaitReplicas(await records, concern);
  }

  /** Resolves as soon as the write has begun, so that the requester's next erasure can share its flush. */
  async #begin(requester: string, ids: readonly string[], versions: readonly Versions[]): Promise<Write> {
    const own = this.#writing.values().filter((write) => write.requester === requester);
    const earlier = Array.from(own, ({ records }) => records);
    if (earlier.length + ids.length > maxWritingIds) await Promise.allSettled(earlier);
    const clock = this.#agreedClock;
    const pauseMs = (this.#resumeAtMs.get(requester) ?? Number.NEGATIVE_INFINITY) - clock.monotonicMs();
    if (pauseMs > 0) await pause(pauseMs, undefined, clock);
    while (ids.some((id) => this.#writing.has(id))) await Promise.all(ids.map((id) => this.#writing.get(id)?.records));
    const known = ids.flatMap((id) => unlessCorrupted(() => this.#views.erasureOf(id)) ?? []);
    if (known.length === ids.length) return { requester, records: Promise.resolve(known.map(knownEntry)) };
    const beganMs = clock.monotonicMs();
    const records = this.#write(requester, ids, versions).finally(() => {
      for (const id of ids) this.#writing.delete(id);
      this.#addPause(requester, ids.length, beganMs);
    });
    const write = { requester, records };
    for (const id of ids) this.#writing.set(id, write);
    return write;
  }

  /**
   * An erasure occupies every node. After `maxWritingIds` messages, the requester therefore pauses for as long as they
   * took, so that the other nodes keep up and all have time for other requests. Fewer messages cause their share of
   * that pause, rounded down so that an ordinary erasure of one message causes none.
   */
  #addPause(requester: string, count: number, beganMs: number): void {
    const nowMs = this.#agreedClock.monotonicMs();
    const pauseMs = Math.floor(Math.min(nowMs - beganMs, maxPauseMs) * Math.min(1, count / maxWritingIds));
    this.#resumeAtMs.set(requester, Math.max(nowMs, this.#resumeAtMs.get(requester) ?? nowMs) + pauseMs);
  }

  async #write(
    requester: string,
    ids: readonly string[],
    versions: readonly Versions[],
  ): Promise<readonly KnownEntry[]> {
    const messages = withCopies(this.#views, ids);
    const ends = messages.flatMap(({ id }) => endRecord(this.#views, requester, id) ?? []);
    const kind = erasureKind(this.#views, messages);
    // The erasure follows these records in the same log, so every node that has the erasure has these records too.
    const records = [...ends, ...versions.map(versionsRecord)];
    await Promise.all(records.map((record) => this.#publisher.writeRecord(record, onOwnDisk, kind)));
    const erasure = erasureRecords(this.#views, requester, messages, this.#agreedClock.wallMs());
    return (await this.#publisher.writeRecords(requester, erasure, onOwnDisk, kind)).results.slice(-1);
  }
}

/**
 * Returns what a request to erase the messages `ids` has to name: these messages and their duplicates. A duplicate has
 * the same text, and would be shown as soon as the message that hides it is erased. There is at most one duplicate per
 * node that accepted the message.
 */
export function withCopies(views: Views, ids: readonly string[]): ErasedMessage[] {
  const all = new Set(ids.flatMap((id) => views.copiesOf(id)));
  return Array.from(all, (id) => ({ id, topic: views.topicOfMessage(id) ?? '' }));
}

/**
 * Returns the records that erase `messages`. The first record names the idempotency keys, and so covers duplicates that
 * this node does not have. A message that cannot be read here has no known key, so only its id is erased.
 */
function erasureRecords(
  views: Views,
  requester: string,
  messages: readonly ErasedMessage[],
  nowMs: number,
): EntryDraft[] {
  const stored = messages.flatMap(({ id }) => unlessCorrupted(() => views.message(id)) ?? []);
  const keys = stored.flatMap((message) => spentKeyOf(message, 0) ?? []);
  const byId = erasureRecord(requester, messages);
  if (keys.length === 0) return [byId];
  return [keyRecord(requester, { keys, erasedAtMs: Math.floor(nowMs) }), byId];
}

/**
 * The most disk space that an erasure takes per message that it names: its part of the record, a signature and indexes.
 */
const bytesPerMessage = 2_048;

/**
 * Returns the `WriteKind` of an erasure, which decides how much of the disk's reserved space the erasure may use. An
 * erasure that finds nothing to erase only adds data, so it is treated like a new message.
 */
function erasureKind(views: Views, messages: readonly ErasedMessage[]): WriteKind {
  const stored = messages.flatMap(({ id }) => views.message(id)?.entry ?? []);
  // A late copy is a retry of a publish that arrived after the message was erased. The views hide it, so `stored` does
  // not have it. It is recognised by having a known topic although no erasure record names its id yet.
  const isLateCopy = ({ id, topic }: ErasedMessage): boolean =>
    topic !== '' && unlessCorrupted(() => views.erasureOf(id)) === undefined;
  if (stored.length === 0 && !messages.some(isLateCopy)) return 'new';
  const freedBytes = stored.reduce((sum, { body }) => sum + (body?.length ?? 0), 0);
  return freedBytes > bytesPerMessage * messages.length ? 'upkeep' : 'freeing';
}
