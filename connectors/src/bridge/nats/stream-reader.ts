import { AckPolicy, type ConsumerConfig, DeliverPolicy } from '@nats-io/jetstream';
import { createInbox, type Msg } from '@nats-io/transport-node';
import { maxBatch } from '../incoming/source.ts';
import { type NatsStream, nanosPerMs } from './nats-stream.ts';

/** Bytes in one response. Servers disconnect a client for which more than 64 MiB wait. */
const maxBatchBytes = 4 * 1024 * 1024;
/** The server removes the consumer of a reader that was not closed after this time, in milliseconds. */
const abandonedMs = 30_000;

/** A message with its position in the stream. */
export interface Delivery {
  readonly seq: number;
  /** When it was stored, in nanoseconds since 1970. */
  readonly timeNs: bigint;
  readonly message: Msg;
}

/**
 * Reads a stream in order, with a temporary pull consumer. It repairs nothing: after an error, the caller opens a new
 * reader at the position that it knows. The library's consumers cannot do this job. They limit either messages or
 * bytes, and start again at positions that they choose.
 */
export class StreamReader {
  readonly #stream: NatsStream;
  readonly #consumer: string;
  #received = 0;

  private constructor(stream: NatsStream, consumer: string) {
    this.#stream = stream;
    this.#consumer = consumer;
  }

  /** Begins after the sequence number `after`. */
  static async open(
    stream: NatsStream,
    after: number,
    selection: Pick<ConsumerConfig, 'filter_subject' | 'headers_only'>,
  ): Promise<StreamReader> {
    const { name } = await stream.manager.consumers.add(stream.name, {
      ...selection,
      name: `grapevine-${crypto.randomUUID()}`,
      deliver_policy: DeliverPolicy.StartSequence,
      opt_start_seq: after + 1,
      ack_policy: AckPolicy.None,
      inactive_threshold: abandonedMs * nanosPerMs,
      num_replicas: 1,
      mem_storage: true,
    });
    return new StreamReader(stream, name);
  }

  /** Returns the next messages; none if the server confirms that there are none. Throws if one was lost on its way. */
  async next(): Promise<readonly Delivery[]> {
    const batch = await this.#pull({ batch: maxBatch, max_bytes: maxBatchBytes });
    const deliveries = batch === 'too large' ? await this.#pull({ batch: 1 }) : batch;
    if (deliveries === 'too large') throw new Error('NATS refuses to deliver the next message');
    if (deliveries.length > 0) return deliveries;
    const { delivered } = await this.#stream.manager.consumers.info(this.#stream.name, this.#consumer);
    if (delivered.consumer_seq !== this.#received) throw lostOnItsWay();
    return [];
  }

  /** Asks the server to remove the consumer, without waiting for its response. */
  close(): void {
    this.#stream.manager.consumers.delete(this.#stream.name, this.#consumer).catch(() => undefined);
  }

  async #pull(limit: { readonly batch: number; readonly max_bytes?: number }): Promise<Delivery[] | 'too large'> {
    const { connection, name, timeoutMs } = this.#stream;
    const reply = createInbox();
    const responses = connection.subscribe(reply);
    const silence = setTimeout(() => responses.unsubscribe(), timeoutMs);
    const deliveries: Delivery[] = [];
    try {
      // With both options, the server waits for the first message, but not for more messages.
      const request = { ...limit, no_wait: true, expires: Math.round(timeoutMs / 2) * nanosPerMs };
      connection.publish(`$JS.API.CONSUMER.MSG.NEXT.${name}.${this.#consumer}`, JSON.stringify(request), { reply });
      for await (const message of responses) {
        if (!message.reply) return deliveries.length > 0 ? deliveries : emptyResponse(message);
        if (deliveries.push(this.#deliveryOf(message)) === limit.batch) break;
        silence.refresh();
      }
    } finally {
      clearTimeout(silence);
      responses.unsubscribe();
    }
    // A response that has exactly `max_bytes` also ends without a status.
    if (deliveries.length > 0) return deliveries;
    throw new Error(connection.isClosed() ? 'the connection to NATS is lost' : 'timeout: NATS delivers no messages');
  }

  /** The reply subject is `$JS.ACK.[DOMAIN.ACCOUNT.]STREAM.CONSUMER.ATTEMPT.SEQUENCE.DELIVERY.TIME.PENDING`. */
  #deliveryOf(message: Msg): Delivery {
    const tokens = message.reply?.split('.') ?? [];
    const [seq, delivery, time = ''] = tokens.slice(tokens.length === 9 ? 5 : 7);
    if (Number(delivery) !== ++this.#received) throw lostOnItsWay();
    return { seq: Number(seq), timeNs: BigInt(time), message };
  }
}

/** Interprets the status of a response without messages. */
function emptyResponse({ headers }: Msg): [] | 'too large' {
  const { code, description = '' } = headers ?? {};
  if (code === 404 || code === 408) return [];
  if (/exceeds maxbytes/i.test(description)) return 'too large';
  throw new Error(`NATS delivers no messages: ${code === 503 ? 'the consumer is gone' : `${code} ${description}`}`);
}

function lostOnItsWay(): Error {
  return new Error('a message from NATS was lost on its way');
}
