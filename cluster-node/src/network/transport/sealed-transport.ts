import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { unlessMalformed } from '../../log/unless-malformed.ts';
import { attestedMsIn, decodeMessage, encodeMessage } from '../wire/codec.ts';
import type { DatagramOpener, DatagramSealer, Refusal } from '../wire/datagram.ts';
import { maxPayload } from '../wire/limits.ts';
import type { Address, NodeMessage } from '../wire/messages.ts';
import { speaks, spokenVersions } from '../wire/version.ts';
import type { Transport } from './transport.ts';

/**
 * How many of its latest requests for news this node remembers, to recognise a request that it has sent to its own
 * address. One round of gossip sends about this many at most.
 */
const maxRecentRequests = 32;

/** `sender` is the origin that sealed the message, and `from` the address that it came from. */
export type MessageListener = (message: NodeMessage, sender: string, from: Address) => void;

/** Called for messages with a protocol version that this node does not support. */
export type ForeignVersionListener = (version: number, sender: string) => void;

/**
 * Supplies the *attested time* for outgoing datagrams, and receives it from incoming datagrams. That is a time which at
 * least half of all clocks have reached (see `MemberClocks`), in milliseconds since 1970; 0 stands for none.
 */
export interface TimeExchange {
  attestedMs(): number;
  /** Called before the listener gets the message. */
  hear(sender: string, attestedMs: number): void;
}

export interface SealedOptions {
  readonly transport: Transport;
  readonly sealer: DatagramSealer;
  readonly opener: DatagramOpener;
  /** Maximum size of datagrams to send. Larger datagrams are still received. */
  readonly maxDatagramBytes: number;
}

/**
 * Why a received datagram was dropped: it could not be opened, or its content is not a message of a supported version.
 */
export type DropReason = Refusal | 'incompatible' | 'undecodable';

/** Totals since the start, for metrics. Reasons and types that never occurred are missing. */
export interface MessageCounts {
  readonly sent: Partial<Record<NodeMessage['type'], number>>;
  readonly received: Partial<Record<NodeMessage['type'], number>>;
  readonly dropped: Partial<Record<DropReason, number>>;
  /** Messages not sent because they were larger than `maxDatagramBytes`. */
  readonly oversized: Partial<Record<NodeMessage['type'], number>>;
}

/** Sends and receives messages in sealed datagrams. Invalid datagrams are counted and dropped without a response. */
export class SealedTransport {
  readonly counts: MessageCounts = { sent: {}, received: {}, dropped: {}, oversized: {} };
  readonly #transport: Transport;
  readonly #sealer: DatagramSealer;
  readonly #opener: DatagramOpener;
  readonly #maxPayload: number;
  readonly #recentRequests: { readonly requestId: number; readonly datagram: Uint8Array }[] = [];
  #times: TimeExchange | undefined;
  #onForeignVersion: ForeignVersionListener = () => {};
  #onOwnRequest: (requestId: number) => void = () => {};

  constructor({ transport, sealer, opener, maxDatagramBytes }: SealedOptions) {
    this.#transport = transport;
    this.#sealer = sealer;
    this.#opener = opener;
    this.#maxPayload = maxPayload(maxDatagramBytes);
  }

  get address(): Address {
    return this.#transport.address;
  }

  /**
   * Sends a message. If it does not fit into a datagram, it is counted and dropped. That is a defect of the caller, but
   * it depends on the length of member names, so throwing an error could crash one node after another. Throws
   * `RangeError` or `DecodeError` if the message exceeds any other limit of the protocol.
   */
  send(to: Address, message: NodeMessage, version?: number): void {
    const plaintext = encodeMessage(message, version, this.#times?.attestedMs());
    if (plaintext.length > this.#maxPayload) {
      increment(this.counts.oversized, message.type);
      return;
    }
    increment(this.counts.sent, message.type);
    const datagram = this.#sealer.seal(plaintext);
    if (message.type === 'pull-request' && message.budget === 0) {
      this.#recentRequests.push({ requestId: message.requestId, datagram });
      if (this.#recentRequests.length > maxRecentRequests) this.#recentRequests.shift();
    }
    this.#transport.send(to, datagram);
  }

  /** Sets the listener for messages, replacing the previous listener. */
  onMessage(listener: MessageListener): void {
    this.#transport.onDatagram((datagram, from) => {
      const opened = this.#opener.open(datagram);
      if (typeof opened === 'string') {
        increment(this.counts.dropped, opened);
        if (opened === 'own') this.#noteOwn(datagram);
        return;
      }
      const [version] = opened.plaintext;
      if (version !== undefined && !speaks(spokenVersions, version)) {
        increment(this.counts.dropped, 'incompatible');
        this.#onForeignVersion(version, opened.sender);
        return;
      }
      const message = unlessMalformed(() => decodeMessage(opened.plaintext));
      if (message === undefined) {
        increment(this.counts.dropped, 'undecodable');
        return;
      }
      increment(this.counts.received, message.type);
      this.#times?.hear(opened.sender, attestedMsIn(opened.plaintext));
      listener(message, opened.sender, from);
    });
  }

  /** Sets the listener for unsupported versions, replacing the previous listener. */
  onForeignVersion(listener: ForeignVersionListener): void {
    this.#onForeignVersion = listener;
  }

  /** Sets the listener for requests for news that this node has sent to itself, replacing the previous listener. */
  onOwnRequest(listener: (requestId: number) => void): void {
    this.#onOwnRequest = listener;
  }

  /** Until this is called, datagrams attest no time. */
  exchangeTimes(times: TimeExchange): void {
    this.#times = times;
  }

  close(): Promise<void> {
    return this.#transport.close();
  }

  /**
   * Reports a received datagram if it is one of this node's own recent requests. The opener refuses a datagram with
   * this node's origin before it authenticates it, so only a comparison of all bytes shows that it is not forged.
   */
  #noteOwn(received: Uint8Array): void {
    const request = this.#recentRequests.find(({ datagram }) => equalBytes(datagram, received));
    if (request !== undefined) this.#onOwnRequest(request.requestId);
  }
}

function increment<Key extends string>(counts: Partial<Record<Key, number>>, key: Key): void {
  counts[key] = (counts[key] ?? 0) + 1;
}
