import { Duplex } from 'node:stream';
import type { Trace } from '../../trace.ts';
import type { Links } from './links.ts';
import type { SimProcess } from './sim-process.ts';
import type { Time } from './time.ts';

/** Time until TCP sends a lost packet again. It doubles each time, and after `giveUpMs` the connection is lost. */
const firstRetransmissionMs = 200;
const giveUpMs = 60_000;

export interface Listener {
  readonly process: SimProcess;
  accept(socket: Duplex): void;
}

/** What travels in one direction of a connection. */
type Packet = Buffer | 'end' | 'reset';

/**
 * TCP between the hosts, each of which has one listener. Like a pooled connection, a new one needs no handshake. What
 * was sent arrives in order, and after a partition it arrives late, even if its sender has given up or is dead.
 */
export class Connections {
  readonly listeners = new Map<string, Listener>();
  readonly #time: Time;
  readonly #links: Links;
  readonly #trace: Trace;

  constructor(time: Time, links: Links, trace: Trace) {
    this.#time = time;
    this.#links = links;
    this.#trace = trace;
  }

  connect(client: SimProcess, host: string): Duplex {
    const from = client.host.name;
    let server: SimSocket | 'refused' | undefined;
    const back = this.#line(host, from, (packet) => socket.receive(packet, server === 'refused'));
    const forth = this.#line(from, host, (packet) => {
      if (server === undefined) server = this.#accept(host, back);
      if (server !== 'refused') server.receive(packet, false);
    });
    const socket = new SimSocket(client, forth);
    return socket;
  }

  #accept(host: string, back: (packet: Packet) => void): SimSocket | 'refused' {
    const listener = this.listeners.get(host);
    if (listener?.process.isAlive !== true) {
      back('reset');
      return 'refused';
    }
    const socket = new SimSocket(listener.process, back);
    listener.process.run(() => listener.accept(socket));
    return socket;
  }

  /** Returns the function that sends a packet. */
  #line(from: string, to: string, deliver: (packet: Packet) => void): (packet: Packet) => void {
    const waiting: Packet[] = [];
    const transmit = (waitedMs: number): void => {
      const windowBytes = this.#links.windowBytes(from, to);
      const bytes = Math.min(
        windowBytes,
        waiting.reduce((sum, packet) => sum + packet.length, 0),
      );
      const delayMs = this.#links.delayMs(from, to, 'tcp', bytes);
      if (Number.isFinite(delayMs))
        this.#time.after(delayMs, () => arrive(Number.isFinite(windowBytes) ? bytes : windowBytes));
      else if (waitedMs < giveUpMs) {
        const pauseMs = waitedMs + firstRetransmissionMs;
        this.#time.after(pauseMs, () => transmit(waitedMs + pauseMs));
      }
    };
    const arrive = (maxBytes: number): void => {
      const arrived = takeBytes(waiting, maxBytes);
      if (waiting.length > 0) transmit(0);
      for (const packet of arrived) {
        this.#trace.note(this.#time.nowMs, from, to, packet.length);
        deliver(packet);
      }
    };
    return (packet) => waiting.push(packet) === 1 && transmit(0);
  }
}

/** Removes packets from the front until they have `maxBytes`, and splits the last one if need be. */
function takeBytes(waiting: Packet[], maxBytes: number): Packet[] {
  const taken: Packet[] = [];
  let leftBytes = maxBytes;
  for (let packet = waiting[0]; packet !== undefined && leftBytes > 0; packet = waiting[0]) {
    if (typeof packet === 'string' || packet.length <= leftBytes) taken.push(...waiting.splice(0, 1));
    else {
      taken.push(packet.subarray(0, leftBytes));
      waiting[0] = packet.subarray(leftBytes);
    }
    leftBytes -= packet.length;
  }
  return taken;
}

/** One end of a connection, with what Node's HTTP needs of a socket. */
class SimSocket extends Duplex {
  readonly #process: SimProcess;
  readonly #send: (packet: Packet) => void;
  readonly #forget: () => void;

  constructor(process: SimProcess, send: (packet: Packet) => void) {
    super();
    this.#process = process;
    this.#send = (packet) => process.isAlive && send(packet);
    this.#forget = process.onKilled(() => send('reset'));
  }

  receive(packet: Packet, isRefusal: boolean): void {
    this.#process.run(() => {
      if (this.destroyed) return;
      const code = isRefusal ? 'ECONNREFUSED' : 'ECONNRESET';
      if (packet === 'reset') this.destroy(Object.assign(new Error(code), { code }));
      else this.push(packet === 'end' ? null : packet);
    });
  }

  /** Its buffers never fill, so no transfer stalls. */
  setTimeout(): this {
    return this;
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (chunk.length > 0) this.#send(Buffer.from(chunk));
    done();
  }

  override _final(done: () => void): void {
    this.#send('end');
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#forget();
    if (!this.writableFinished) this.#send('end');
    done(error);
  }
}
