import { createSocket, type Socket } from 'node:dgram';
import { lookup as systemLookup } from 'node:dns';
import { type ListenAddress, listenFailure } from '@grapevine/shared/http/listen-failure.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import type { Address } from '../wire/messages.ts';
import { HostLookup, systemResolve } from './host-lookup.ts';
import type { DatagramListener, Transport } from './transport.ts';

/** Totals since the socket was opened, for metrics. */
export interface UdpCounts {
  sentDatagrams: number;
  sentBytes: number;
  receivedDatagrams: number;
  receivedBytes: number;
  /** Datagrams not sent because too many were waiting. */
  dropped: number;
  /** By the system's error code, such as `EMSGSIZE`, `ENETUNREACH`, `ECONNREFUSED` or `ENOTFOUND`. */
  errors: Record<string, number>;
}

/**
 * Limit for bytes that wait for the system to send them. A full socket buffer drains within milliseconds or not at all,
 * and gossip is outdated after a second, so a longer queue would not help.
 */
const maxQueuedBytes = 4 * 1024 * 1024;

/**
 * Requested size of the socket's buffers, in bytes. UDP silently loses datagrams that arrive while the receive buffer
 * is full, so the responses of all peers to one round of pulls should fit. Linux grants at most `net.core.rmem_max`.
 */
const wantedBufferBytes = 8 * 1024 * 1024;

/**
 * Binds a UDP socket. Throws `PORT_TAKEN` with the port and the flag, or `CONFIG_INVALID` if this machine cannot listen
 * on the host. The address family follows from `host` (IPv4 for names).
 */
export async function openUdpTransport(options: ListenAddress): Promise<UdpTransport> {
  const hosts = new HostLookup(systemResolve, systemClock);
  let isBound = false;
  const socket = createSocket({
    type: options.host.includes(':') ? 'udp6' : 'udp4',
    // The declared type has options, but the socket only passes the family. Binding may use an unspecified address such
    // as 0.0.0.0; sending may not.
    lookup: (host, family, callback) => {
      if (isBound) hosts.lookup(host, Number(family), callback);
      else systemLookup(host, Number(family), callback);
    },
  });
  await bind(socket, options);
  isBound = true;
  enlargeBuffers(socket);
  return new UdpTransport(socket);
}

/** Sends and receives datagrams on a bound socket. Network errors are counted and never thrown. */
export class UdpTransport implements Transport {
  readonly address: Address;
  readonly counts: UdpCounts = {
    sentDatagrams: 0,
    sentBytes: 0,
    receivedDatagrams: 0,
    receivedBytes: 0,
    dropped: 0,
    errors: {},
  };
  readonly #socket: Socket;
  #queuedBytes = 0;
  #closing: Promise<void> | undefined;
  #listener: DatagramListener = () => {};

  constructor(socket: Socket) {
    const { address, port } = socket.address();
    this.address = { host: address, port };
    this.#socket = socket;
    socket.on('message', (bytes, from) => this.#receive(bytes, { host: from.address, port: from.port }));
    socket.on('error', (error: NodeJS.ErrnoException) => this.#countError(error.code));
  }

  send(to: Address, bytes: Uint8Array): void {
    if (this.#closing !== undefined) return;
    // A received datagram may claim to come from port 0, and the socket would throw when a response is sent there.
    if (!Number.isInteger(to.port) || to.port < 1 || to.port > 65_535) {
      this.#countError('ERR_SOCKET_BAD_PORT');
      return;
    }
    if (this.#queuedBytes + bytes.length > maxQueuedBytes) {
      this.counts.dropped += 1;
      return;
    }
    this.#queuedBytes += bytes.length;
    this.#socket.send(bytes, to.port, to.host, (error: NodeJS.ErrnoException | null) =>
      this.#sent(bytes.length, error),
    );
  }

  onDatagram(listener: DatagramListener): void {
    this.#listener = listener;
  }

  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => this.#socket.close(resolve));
    return this.#closing;
  }

  #receive(bytes: Uint8Array, from: Address): void {
    this.counts.receivedDatagrams += 1;
    this.counts.receivedBytes += bytes.length;
    // Not the Buffer itself: its `slice` returns a view, while `slice` of a Uint8Array returns a copy.
    this.#listener(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length), from);
  }

  #sent(length: number, error: NodeJS.ErrnoException | null): void {
    this.#queuedBytes -= length;
    if (error !== null) {
      this.#countError(error.code);
      return;
    }
    this.counts.sentDatagrams += 1;
    this.counts.sentBytes += length;
  }

  #countError(code = 'UNKNOWN'): void {
    this.counts.errors[code] = (this.counts.errors[code] ?? 0) + 1;
  }
}

async function bind(socket: Socket, options: ListenAddress): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  socket.once('error', reject);
  socket.bind({ address: options.host, port: options.port, exclusive: true }, resolve);
  try {
    await promise;
  } catch (error) {
    socket.close();
    throw listenFailure(error, 'UDP port', options);
  }
  socket.off('error', reject);
}

/**
 * Enlarges the buffers as far as the system allows. Some systems reject a size that is too large, so smaller sizes are
 * tried next.
 */
function enlargeBuffers(socket: Socket): void {
  for (let bytes = wantedBufferBytes; bytes > socket.getRecvBufferSize(); bytes /= 2) {
    try {
      socket.setRecvBufferSize(bytes);
      socket.setSendBufferSize(bytes);
      return;
    } catch {
      // Try half the size next.
    }
  }
}
