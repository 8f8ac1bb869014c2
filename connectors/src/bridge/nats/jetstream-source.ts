import type { IncomingConfig } from '@grapevine/shared/config/schema.ts';
import { definedOnly } from '@grapevine/shared/contracts/input/defined-only.ts';
import { RetentionPolicy, type StreamInfo } from '@nats-io/jetstream';
import type { Msg } from '@nats-io/transport-node';
import type { Source, SourceMessage, SourcePosition, Start } from '../incoming/source.ts';
import { NatsStream, placeOf, responseMs } from './nats-stream.ts';
import { beginningOf } from './start-position.ts';
import { type Delivery, StreamReader } from './stream-reader.ts';

type NatsConfig = NonNullable<IncomingConfig['nats']>;

/**
 * Headers of control messages, which are not copied. A marker only says that a subject's messages are gone. A schedule
 * is not copied because the server stores its message again when the message is due.
 */
const controlHeaders = ['Nats-Marker-Reason', 'Nats-Schedule'];

/**
 * Reads a stream of NATS JetStream in order. The server forgets the reader when it stops: the route remembers the
 * position.
 */
export class JetStreamSource implements Source {
  readonly place: string;
  readonly start: SourcePosition;
  readonly isRenumbered: boolean;
  readonly #stream: NatsStream;
  readonly #reader: StreamReader;
  #lastSeq: number;
  #checkedMs = performance.now();

  private constructor(
    { place, start, isRenumbered }: Pick<Source, 'place' | 'start' | 'isRenumbered'>,
    stream: NatsStream,
    reader: StreamReader,
  ) {
    this.place = place;
    this.start = start;
    this.isRenumbered = isRenumbered;
    this.#stream = stream;
    this.#reader = reader;
    this.#lastSeq = Number(start.position);
  }

  /** Throws if the stream does not exist, or removes the messages that were read. */
  static open(config: NatsConfig, start: Start, timeoutMs = responseMs): Promise<JetStreamSource> {
    return NatsStream.open(config, timeoutMs, async (stream) => {
      const info = await stream.info();
      requireLimitsRetention(info);
      const beginning = await beginningOf(start, stream, info);
      const selection = definedOnly({ filter_subject: config.subject });
      const reader = await StreamReader.open(stream, Number(beginning.start.position), selection);
      return new JetStreamSource({ place: placeOf(info), ...beginning }, stream, reader);
    });
  }

  async next(): Promise<readonly SourceMessage[]> {
    if (performance.now() - this.#checkedMs > this.#stream.timeoutMs) await this.#check();
    const deliveries = await this.#reader.next();
    this.#lastSeq = deliveries.at(-1)?.seq ?? this.#lastSeq;
    return deliveries.flatMap((delivery) => messageOf(delivery) ?? []);
  }

  async close(): Promise<void> {
    this.#reader.close();
    // The library sends requests after the current task.
    await new Promise(setImmediate);
    await this.#stream.close();
  }

  /**
   * Throws if the stream was replaced or has lost messages. Reading alone would not show that: in a NATS cluster, the
   * consumer can outlive a change of the stream's leader.
   */
  async #check(): Promise<void> {
    const info = await this.#stream.info();
    if (placeOf(info) !== this.place || info.state.last_seq < this.#lastSeq) {
      throw new Error(`the stream ${this.#stream.name} was replaced, or has lost messages`);
    }
    this.#checkedMs = performance.now();
  }
}

function requireLimitsRetention({ config: { name, retention } }: StreamInfo): void {
  if (retention === RetentionPolicy.Limits) return;
  throw new Error(
    `the stream ${name} has the retention "${retention}", which would remove messages before they are copied; expected "limits"`,
  );
}

/** Returns undefined for a message that is meant for the server, or comes from it. */
function messageOf({ seq, timeNs, message }: Delivery): SourceMessage | undefined {
  const storedMs = Number(timeNs / 1_000_000n);
  const parts = { position: String(seq), mark: String(timeNs), storedMs, subject: message.subject, body: message.data };
  try {
    if (controlHeaders.some((name) => message.headers?.has(name))) return undefined;
    return { ...parts, headers: headersOf(message) };
  } catch (error) {
    // Servers store headers that the library refuses to decode.
    return { ...parts, headers: {}, defect: `its headers are invalid: ${String(error)}` };
  }
}

function headersOf({ headers }: Msg): Record<string, string> {
  // Headers that begin with `Nats-` were meant for the server.
  const own = [...(headers ?? [])].filter(([name]) => !/^nats-/i.test(name));
  const byName = Map.groupBy(own, ([name]) => name.toLowerCase());
  return Object.fromEntries([...byName].map(([name, all]) => [name, all.flatMap(([, values]) => values).join(', ')]));
}
