import { type JetStreamManager, jetstreamManager, type StoredMsg, type StreamInfo } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { connectToNats, type NatsServerConfig } from './nats-connection.ts';

/** Longest wait for a response, in milliseconds. */
export const responseMs = 10_000;
export const nanosPerMs = 1_000_000;

/**
 * A stream of JetStream with a dedicated connection. The stream need not exist. Every request fails after `timeoutMs`
 * without a response.
 */
export class NatsStream {
  readonly name: string;
  readonly connection: NatsConnection;
  readonly manager: JetStreamManager;
  readonly timeoutMs: number;

  private constructor(name: string, connection: NatsConnection, manager: JetStreamManager, timeoutMs: number) {
    this.name = name;
    this.connection = connection;
    this.manager = manager;
    this.timeoutMs = timeoutMs;
  }

  /** Connects, and returns what `prepare` makes of the stream. Closes the connection if that fails. */
  static async open<Opened>(
    config: NatsServerConfig & { readonly stream: string },
    timeoutMs: number,
    prepare: (stream: NatsStream) => Promise<Opened>,
  ): Promise<Opened> {
    const connection = await connectToNats(config, timeoutMs);
    try {
      const manager = await jetstreamManager(connection, { timeout: timeoutMs, checkAPI: false });
      return await prepare(new NatsStream(config.stream, connection, manager, timeoutMs));
    } catch (error) {
      await connection.close();
      throw error;
    }
  }

  info(): Promise<StreamInfo> {
    return this.manager.streams.info(this.name);
  }

  /** Returns undefined if the stream does not have a message with this sequence number. */
  async messageAt(seq: number): Promise<StoredMsg | undefined> {
    return seq === 0 ? undefined : ((await this.manager.streams.getMessage(this.name, { seq })) ?? undefined);
  }

  /** Returns the first message that the stream has from this sequence number on. */
  async messageFrom(seq: number): Promise<StoredMsg | undefined> {
    const query = { seq, next_by_subj: '>' };
    return (await this.manager.streams.getMessage(this.name, query)) ?? undefined;
  }

  /**
   * Returns the sequence number just before the first message that was stored at or after a time. If there is no such
   * message, returns the last sequence number. Uses a binary search, because not every stream allows a consumer.
   */
  async sequenceBefore(timeNs: bigint, { state }: StreamInfo): Promise<number> {
    let before = state.last_seq;
    for (let low = Math.max(1, state.first_seq), high = state.last_seq; low <= high;) {
      const middle = Math.floor((low + high) / 2);
      const message = await this.messageFrom(middle);
      if (message !== undefined && nanosOf(message.timestamp) < timeNs) low = message.seq + 1;
      else {
        if (message !== undefined) before = Math.min(before, message.seq - 1);
        high = middle - 1;
      }
    }
    return before;
  }

  close(): Promise<void> {
    return this.connection.close();
  }
}

/**
 * Returns a unique name for a stream: a stream that is deleted and created again gets another name. The name can also
 * change although the stream stays, because servers report another creation time after an edit and a restart.
 */
export function placeOf({ config, created }: StreamInfo): string {
  return placePrefix(config.name) + created;
}

/** Returns the common prefix of `placeOf` for all streams with this name. */
export function placePrefix(stream: string): string {
  return `nats:${stream}@`;
}

/** Returns a time in nanoseconds since 1970. Texts are in RFC 3339, as servers write them. */
export function nanosOf(time: string | Date): bigint {
  const belowMs = typeof time === 'string' ? (/\.\d{3}(\d+)/.exec(time)?.[1] ?? '') : '';
  return BigInt(new Date(time).getTime()) * BigInt(nanosPerMs) + BigInt(belowMs.padEnd(6, '0'));
}
