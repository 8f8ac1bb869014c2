import type { Address } from '../wire/messages.ts';

/** Called for each datagram that arrives. `bytes` is not reused afterwards. */
export type DatagramListener = (bytes: Uint8Array, from: Address) => void;

/**
 * Sends and receives datagrams at one address. Like UDP, a transport may silently lose, duplicate or reorder datagrams.
 * It does not alter or truncate them, and `from` is their real source.
 */
export interface Transport {
  /** The address at which other nodes reach this transport. */
  readonly address: Address;
  /**
   * Sends a datagram. Never throws and never waits: if sending fails, the datagram is dropped and counted. `bytes` must
   * not change after the call.
   */
  send(to: Address, bytes: Uint8Array): void;
  /** Sets the listener, replacing the previous listener. Datagrams that arrive without a listener are lost. */
  onDatagram(listener: DatagramListener): void;
  /** Closes the transport. Nothing arrives after this call, and later sends do nothing. */
  close(): Promise<void>;
}
