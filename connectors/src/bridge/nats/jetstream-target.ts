import type { Job } from '@grapevine/client/connect.ts';
import type { OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import { JetStreamApiError, type PubAck, RetentionPolicy, type StreamInfo } from '@nats-io/jetstream';
import { errors, headers, type MsgHdrs } from '@nats-io/transport-node';
import { copyHeaders, headersOfCopy } from '../copied-headers.ts';
import { bodyOf } from '../message-body.ts';
import { copyIdOf, digestOf, makerOf } from '../outgoing/copy-id.ts';
import { type Target, UnsupportedMessage } from '../outgoing/target.ts';
import { ensureStream } from './ensure-stream.ts';
import { KnownCopies } from './known-copies.ts';
import { NatsStream, placeOf, placePrefix, responseMs } from './nats-stream.ts';
import { type CopyName, copyIn, isCopyOf, natsIdsOf } from './stored-copy.ts';
import { covers, subjectOf, subjectsFor } from './subjects.ts';

type NatsConfig = NonNullable<OutgoingConfig['nats']>;

/** Codes of the errors for messages above the stream's `max_msg_size`, and for headers above 64 KiB. */
const tooLarge: readonly number[] = [10_054, 10_097];
/** Code of the error with which NATS 2.11 and later refuse an id while they store another message with it. */
const idInProcess = 10_158;
/** Code of the error with which a full stream refuses a message. */
const notStored = 10_077;

interface Session {
  readonly stream: NatsStream;
  readonly info: StreamInfo;
}

/** A message on its way to the stream. */
interface Copy extends CopyName {
  readonly message: Job;
  readonly path: readonly string[];
}

/** Records that an earlier attempt may have stored a message. */
interface UncertainAttempt {
  /** When that attempt began; undefined once the stream was searched for its copy. */
  readonly sinceMs: number | undefined;
  /** How often the server knew the message's id without having the message. `natsIdsOf` gives each round other ids. */
  readonly round: number;
}

/** The server knows the id of a message, but has not stored it, or not yet. */
class IdWithoutMessage extends Error {}
class UnclaimedSubject extends Error {}

/** Copies messages to a stream of NATS JetStream. */
export class JetStreamTarget implements Target {
  readonly #config: NatsConfig;
  readonly #subjects: readonly string[];
  readonly #timeoutMs: number;
  readonly #known = new KnownCopies();
  /** By subject and copy id, for messages in progress. */
  readonly #uncertainAttempts = new Map<string, UncertainAttempt>();
  /** The names that the stream has had. */
  readonly #places = new Set<string>();
  /** The most recent `place` names that turned out to belong to other streams with the same name. */
  #otherPlaces = '';
  #session: Promise<Session> | undefined;

  private constructor(config: NatsConfig, topics: readonly string[], timeoutMs: number) {
    this.#config = config;
    this.#subjects = subjectsFor(config.subject, topics);
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Creates the stream whenever there is none, for the subjects of these topics or patterns. `since`: when the oldest
   * message was published that may have been stored without being settled.
   */
  static async open(
    { nats, topics }: { readonly nats: NatsConfig; readonly topics: readonly string[] },
    since: Date,
    timeoutMs = responseMs,
  ): Promise<JetStreamTarget> {
    const target = new JetStreamTarget(nats, topics, timeoutMs);
    try {
      await target.#connected(({ stream }) => target.#known.readBack(stream, since.getTime()));
      return target;
    } catch (error) {
      await target.close();
      throw error;
    }
  }

  async isAmong(places: readonly string[]): Promise<boolean> {
    const namesakes = places.filter((place) => place.startsWith(placePrefix(this.#config.stream)));
    const isKnown = (): boolean => namesakes.some((place) => this.#places.has(place));
    if (namesakes.length > 0 && !isKnown() && namesakes.join() !== this.#otherPlaces) {
      this.#places.add(placeOf(await this.#connected(({ stream }) => stream.info())));
      this.#otherPlaces = namesakes.join();
    }
    return isKnown();
  }

  async store(message: Job, path: readonly string[], route: string): Promise<void> {
    const subject = subjectOf(this.#config.subject, message.topic);
    const copy = { message, path, subject, copyId: copyIdOf(message, path), maker: makerOf(message, route) };
    await this.#connected((session) => this.#store(copy, session));
  }

  async close(): Promise<void> {
    const session = this.#session;
    this.#session = undefined;
    await session?.then(({ stream }) => stream.close()).catch(() => undefined);
  }

  /**
   * Connects if necessary. An error that is not the stream's response to a message ends the connection, so that the
   * next call finds the stream as it is then.
   */
  async #connected<Result>(work: (session: Session) => Promise<Result>): Promise<Result> {
    this.#session ??= NatsStream.open(this.#config, this.#timeoutMs, async (stream) => {
      const info = await ensureStream(stream, this.#subjects);
      this.#places.add(placeOf(info));
      return { stream, info };
    });
    const session = this.#session;
    try {
      return await work(await session);
    } catch (error) {
      if (this.#session === session && !isResponseOfStream(error)) await this.close();
      throw error;
    }
  }

  async #store(copy: Copy, session: Session): Promise<void> {
    const { message, subject, copyId, maker } = copy;
    const key = `${subject} ${copyId}`;
    const createdMs = message.createdAt.getTime();
    // Another instance of the bridge may have had the message.
    const uncertain =
      this.#uncertainAttempts.get(key) ?? (message.attempt > 1 ? { sinceMs: createdMs, round: 0 } : undefined);
    // A message can be older than the known copies, if its node was unreachable for a while. Its client may meanwhile
    // have published it again through another node, so the stream is searched for a copy from that time on.
    if (createdMs < this.#known.sinceMs) await this.#known.readBack(session.stream, createdMs);
    else if (uncertain?.sinceMs !== undefined) await this.#known.readBack(session.stream, uncertain.sinceMs);
    const known = this.#known.get(copy);
    if (known === undefined || !isCopyOf(message, known)) {
      const startMs = Date.now();
      await publishOnce(copy, session, uncertain).catch((error: unknown) => {
        const left = uncertainAttemptAfter(error, startMs, uncertain);
        if (left === undefined) this.#uncertainAttempts.delete(key);
        else this.#uncertainAttempts.set(key, left);
        throw error;
      });
      const digest = digestOf(message);
      this.#known.add({ copyId, subject, maker, messageId: message.id, digest, storedMs: Date.now() });
    }
    this.#uncertainAttempts.delete(key);
  }
}

/**
 * Publishes a copy. The server's reply "duplicate" is believed if the stream has the copy. It is also believed if the
 * message with one of this route's ids has left the stream, for example through a consumer, provided that an earlier
 * attempt has an unknown outcome or no other id is left to try.
 */
async function publishOnce(copy: Copy, session: Session, uncertain: UncertainAttempt | undefined): Promise<void> {
  const { message, subject, copyId, maker } = copy;
  const round = uncertain?.round ?? 0;
  const ownIds = natsIdsOf(copy, message, round);
  // All routes, and release 0.5.0, use the plain copy id. So only a copy that stays in the stream shows which route has
  // stored it.
  const keepsCopies = session.info.config.retention === RetentionPolicy.Limits;
  for (const natsId of keepsCopies && round === 0 ? [copyId, ...ownIds] : ownIds) {
    const { duplicate, seq } = await publish(copy, natsId, session);
    if (!duplicate) return;
    // Replicated streams know an id before they store its message. With NATS 2.10, they keep the id even if they refuse
    // the message.
    if (seq === 0 && uncertain !== undefined) break;
    if (seq === 0) continue;
    const first = await session.stream.messageAt(seq);
    if (first === undefined && natsId !== copyId && (uncertain !== undefined || natsId === ownIds.at(-1))) return;
    const stored = first && copyIn(first.subject, () => first.header, first.time.getTime());
    const isOwn = stored?.copyId === copyId && stored.subject === subject && [maker, ''].includes(stored.maker);
    if (isOwn && isCopyOf(message, stored)) return;
  }
  throw new IdWithoutMessage('the stream has not stored the message; it may be full');
}

/** Returns the attempt whose outcome is still unknown, if any, after an attempt that began at `startMs` has failed. */
function uncertainAttemptAfter(
  error: unknown,
  startMs: number,
  before: UncertainAttempt | undefined,
): UncertainAttempt | undefined {
  if (error instanceof UnsupportedMessage) return undefined;
  const isRefused = error instanceof JetStreamApiError || error instanceof UnclaimedSubject;
  if (isRefused) return before && { ...before, sinceMs: undefined };
  return { sinceMs: startMs, round: (before?.round ?? 0) + (error instanceof IdWithoutMessage ? 1 : 0) };
}

async function publish(copy: Copy, msgID: string, { stream, info }: Session): Promise<PubAck> {
  const { message, path, subject, maker } = copy;
  // Another stream may take the subject. The header that prevents this is not always sent, because mirrors of NATS 2.9
  // refuse messages with it.
  const isTaken = info.config.subjects?.some((filter) => covers(filter, subject));
  const copied = natsHeaders({
    // These headers come first, because NATS 2.9 overlooks a header whose name occurs in the value of an earlier
    // header.
    'Nats-Msg-Id': msgID,
    ...(isTaken ? {} : { 'Nats-Expected-Stream': stream.name }),
    ...headersOfCopy(message, path),
    [copyHeaders.subject]: subject,
    [copyHeaders.digest]: digestOf(message),
    [copyHeaders.maker]: maker,
  });
  const ack = await stream.manager
    .jetstream()
    .publish(subject, bodyOf(message), { headers: copied, timeout: stream.timeoutMs })
    .catch((error: unknown) => {
      if (error instanceof JetStreamApiError && error.code === idInProcess)
        return { stream: stream.name, duplicate: true, seq: 0 };
      throw explained(error, subject);
    });
  if (ack.stream !== stream.name)
    throw new Error(`the stream ${ack.stream} takes messages with the subject ${subject}`);
  return ack;
}

/** Throws `UnsupportedMessage` for a line break, which the content type of an old message can contain. */
function natsHeaders(all: Readonly<Record<string, string>>): MsgHdrs {
  const result = headers();
  for (const [name, value] of Object.entries(all)) {
    if (/[\r\n]/.test(value)) throw new UnsupportedMessage(`the header ${name} contains a line break`);
    result.set(name, value);
  }
  return result;
}

function explained(error: unknown, subject: string): unknown {
  // The library rejects what is larger than the server's `max_payload`.
  if (error instanceof errors.InvalidArgumentError) return new UnsupportedMessage(error.message);
  if (error instanceof JetStreamApiError && tooLarge.includes(error.code)) return new UnsupportedMessage(error.message);
  const isUnclaimed =
    error instanceof Error && error.cause instanceof errors.RequestError && error.cause.isNoResponders();
  return isUnclaimed ? new UnclaimedSubject(`no stream takes messages with the subject ${subject}`) : error;
}

function isResponseOfStream(error: unknown): boolean {
  const isFull = error instanceof JetStreamApiError && error.code === notStored;
  return isFull || error instanceof UnsupportedMessage || error instanceof IdWithoutMessage;
}
