import { RetentionPolicy, type StreamInfo } from '@nats-io/jetstream';
import { maxIds } from '../outgoing/copy-id.ts';
import { type NatsStream, nanosOf, nanosPerMs } from './nats-stream.ts';
import { type CopyName, copyIn, type StoredCopy } from './stored-copy.ts';
import { StreamReader } from './stream-reader.ts';

/** How far the clocks of our nodes and of the NATS server may differ, in milliseconds. */
const clockToleranceMs = 60_000;
/**
 * Requests for single messages at the same time. Their responses stay below the 64 MiB at which servers disconnect a
 * client.
 */
const maxRequests = 16;

/**
 * The latest copies in a stream. The server recognizes a repeated id only for some time, usually two minutes. Whatever
 * may have been stored earlier than that, before a crash or a long outage, is therefore read back from the end of the
 * stream.
 */
export class KnownCopies {
  /** By subject, copy id and maker, oldest first. */
  readonly #copies = new Map<string, StoredCopy>();
  #sinceMs = Number.POSITIVE_INFINITY;
  #reading: Promise<unknown> = Promise.resolve();
  /** The read that begins when the current read has ended. */
  #queued: { sinceMs: number; readonly done: Promise<void> } | undefined;

  /** Copies are known from this time on. A message that was published earlier can have a copy that is not known. */
  get sinceMs(): number {
    return this.#sinceMs;
  }

  get(name: CopyName): StoredCopy | undefined {
    return this.#copies.get(keyOf(name)) ?? this.#copies.get(keyOf({ ...name, maker: '' }));
  }

  add(copy: StoredCopy | undefined): void {
    if (copy === undefined) return;
    const key = keyOf(copy);
    this.#copies.delete(key);
    this.#copies.set(key, copy);
    if (this.#copies.size > maxIds) this.#copies.delete(this.#copies.keys().next().value ?? key);
  }

  /** Adds the copies that were stored between a time and this call. Calls that wait at the same time share one read. */
  readBack(stream: NatsStream, sinceMs: number): Promise<void> {
    if (this.#queued === undefined) {
      const done = this.#reading.then(() => {
        const earliestMs = this.#queued?.sinceMs ?? sinceMs;
        this.#queued = undefined;
        return this.#read(stream, earliestMs);
      });
      this.#queued = { sinceMs, done };
      this.#reading = done.catch(() => undefined);
    }
    this.#queued.sinceMs = Math.min(this.#queued.sinceMs, sinceMs);
    return this.#queued.done;
  }

  async #read(stream: NatsStream, sinceMs: number): Promise<void> {
    const info = await stream.info();
    const after = await stream.sequenceBefore(nanosOf(new Date(sinceMs - clockToleranceMs)), info);
    const last = info.state.last_seq;
    if (after < last) {
      await (allowsConsumer(info) ? this.#readHeaders(stream, after, last) : this.#readEach(stream, after, last));
    }
    this.#sinceMs = Math.min(this.#sinceMs, sinceMs);
  }

  async #readHeaders(stream: NatsStream, after: number, last: number): Promise<void> {
    const reader = await StreamReader.open(stream, after, { headers_only: true });
    try {
      for (let seq = after; seq < last;) {
        const deliveries = await reader.next();
        for (const { message, timeNs } of deliveries) {
          this.add(copyIn(message.subject, () => message.headers, Number(timeNs / BigInt(nanosPerMs))));
        }
        seq = deliveries.at(-1)?.seq ?? last;
      }
    } finally {
      reader.close();
    }
  }

  /**
   * Reads the copies without a consumer. That is slower, because it takes a request per message and also receives the
   * bodies.
   */
  async #readEach(stream: NatsStream, after: number, last: number): Promise<void> {
    for (let seq = after; seq < last;) {
      const requests = Array.from({ length: maxRequests }, (_, i) => stream.messageFrom(seq + 1 + i));
      const messages = await Promise.all(requests);
      for (const one of messages) this.add(one && copyIn(one.subject, () => one.header, one.time.getTime()));
      seq = messages.at(-1)?.seq ?? last;
    }
  }
}

function keyOf({ subject, copyId, maker }: CopyName): string {
  return `${subject} ${copyId} ${maker}`;
}

/**
 * Whether the bridge may create a temporary consumer. With retention other than `Limits`, a consumer removes messages.
 * With a limit on consumers, the bridge's consumer could displace an application's consumer.
 */
function allowsConsumer({ config }: StreamInfo): boolean {
  return config.retention === RetentionPolicy.Limits && config.max_consumers <= 0;
}
