import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import type { Random } from '@grapevine/shared/ports/random.ts';

/** How datagrams are treated. Shares are from 0 to 1; a wide range of delays reorders datagrams. */
export interface Weather {
  readonly loss: number;
  readonly duplication: number;
  readonly delayMs: readonly [least: number, most: number];
}

export const fairWeather: Weather = { loss: 0, duplication: 0, delayMs: [0, 0] };
export const storm: Weather = { loss: 0.3, duplication: 0.05, delayMs: [0, 60] };

/** Maximum number of delayed datagrams; additional datagrams are dropped, as in a router. */
const maxUnderWay = 20_000;
/** The requested size of receive buffers: unintended losses in the proxy would distort the run. */
const bufferBytes = 4 * 1024 * 1024;

export interface ProxyOptions {
  readonly nodes: number;
  /** Ports of node `number`, from 1, on 127.0.0.1. */
  readonly udpPort: (number: number) => number;
  readonly httpPort: (number: number) => number;
  /**
   * The host by which the other nodes know node `number`; by default a separate address per node, from
   * `ProxyNetwork.hostOf`.
   */
  readonly hostOf?: (number: number) => string;
  readonly random: Random;
}

/**
 * A proxy between nodes. Each node is known to its peers by a separate address, and all datagrams and connections to
 * that address pass through here to be lost, delayed, reordered, duplicated or cut off. (On Linux, all of 127.0.0.0/8
 * is loopback.)
 */
export class ProxyNetwork implements AsyncDisposable {
  readonly counts = { passed: 0, lost: 0, doubled: 0, cutOff: 0 };
  weather: Weather = fairWeather;
  readonly #options: ProxyOptions;
  readonly #senders: ReadonlyMap<number, number>;
  readonly #entries: Entry[] = [];
  /** The side of each node; empty when all nodes can reach each other. */
  #sides: ReadonlyMap<number, number> = new Map();
  /** The timers of delayed datagrams. */
  readonly #underWay = new Set<NodeJS.Timeout>();

  private constructor(options: ProxyOptions) {
    this.#options = options;
    this.#senders = new Map(numbersTo(options.nodes).map((number) => [options.udpPort(number), number]));
  }

  static async open(options: ProxyOptions): Promise<ProxyNetwork> {
    const network = new ProxyNetwork(options);
    try {
      for (const number of numbersTo(options.nodes)) await network.#openEntry(number);
      return network;
    } catch (error) {
      await network[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The address by which a node is known to its peers. */
  static hostOf(number: number): string {
    return `127.0.1.${number}`;
  }

  /** Cuts the nodes of `side` off from the other nodes, and breaks the HTTP streams between the two sides. */
  split(side: readonly number[]): void {
    this.#sides = new Map(side.map((number) => [number, 1]));
    for (const entry of this.#entries) if (this.#sideOf(entry.number) === 1) entry.hangUp();
  }

  heal(): void {
    this.#sides = new Map();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A send on a closed socket would throw.
    for (const timer of this.#underWay) clearTimeout(timer);
    await Promise.all(this.#entries.map((entry) => entry.close()));
  }

  async #openEntry(number: number): Promise<void> {
    const { udpPort, httpPort, hostOf = ProxyNetwork.hostOf } = this.#options;
    const socket = createSocket('udp4');
    socket.on('message', (datagram, from) => this.#carry(this.#senders.get(from.port), number, socket, datagram));
    // The node behind the proxy may be down.
    socket.on('error', () => {});
    socket.bind(udpPort(number), hostOf(number));
    await once(socket, 'listening');
    socket.setRecvBufferSize(bufferBytes);
    const server = createServer((client) => this.#connect(entry, client));
    const entry = new Entry(number, socket, server);
    this.#entries.push(entry);
    server.listen(httpPort(number), hostOf(number));
    await once(server, 'listening');
  }

  #carry(from: number | undefined, to: number, socket: UdpSocket, datagram: Uint8Array): void {
    const { random, udpPort } = this.#options;
    if (from === undefined || this.#sideOf(from) !== this.#sideOf(to)) {
      this.counts.cutOff++;
      return;
    }
    const { loss, duplication, delayMs } = this.weather;
    const copies = random.float() < duplication ? 2 : 1;
    this.counts.doubled += copies - 1;
    for (let copy = 0; copy < copies; copy++) {
      if (random.float() < loss || this.#underWay.size === maxUnderWay) {
        this.counts.lost++;
        continue;
      }
      this.counts.passed++;
      const [least, most] = delayMs;
      const timer = setTimeout(
        () => {
          this.#underWay.delete(timer);
          socket.send(datagram, udpPort(to), '127.0.0.1', () => {});
        },
        least + (most - least) * random.float(),
      );
      this.#underWay.add(timer);
    }
  }

  #connect(entry: Entry, client: Socket): void {
    if (this.#sideOf(entry.number) === 1) {
      client.destroy();
      return;
    }
    const server = connect(this.#options.httpPort(entry.number), '127.0.0.1');
    entry.join(client, server);
  }

  #sideOf(number: number): number {
    return this.#sides.get(number) ?? 0;
  }
}

/** The addresses of one node. */
class Entry {
  readonly number: number;
  readonly #socket: UdpSocket;
  readonly #server: Server;
  readonly #connections = new Set<Socket>();

  constructor(number: number, socket: UdpSocket, server: Server) {
    this.number = number;
    this.#socket = socket;
    this.#server = server;
  }

  join(client: Socket, server: Socket): void {
    client.pipe(server).pipe(client);
    for (const [one, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#connections.add(one);
      one.on('error', () => other.destroy());
      one.once('close', () => {
        this.#connections.delete(one);
        other.destroy();
      });
    }
  }

  hangUp(): void {
    for (const connection of this.#connections) connection.destroy();
  }

  async close(): Promise<void> {
    this.hangUp();
    this.#socket.close();
    this.#server.close();
    await once(this.#server, 'close');
  }
}

function numbersTo(last: number): number[] {
  return Array.from({ length: last }, (_, i) => i + 1);
}
