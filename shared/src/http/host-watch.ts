import { connect, type LookupFunction, type Socket } from 'node:net';
import { lastingLookup } from '../http-client/lasting-lookup.ts';

/** Timeout for a test connection: enough for one lost packet, which TCP retransmits after a second. */
const connectMs = 1_250;
/** Time between two test connections. */
const retryMs = 500;
/** Longest time for which a test connection that the server's process has not taken yet delays the next test. */
const untakenMs = 5_000;

/**
 * Result of a test connection: a server accepted the connection, the host refused the connection, or there was no
 * reaction.
 */
type ConnectResult = 'accepted' | 'refused' | 'no-reaction';

export interface HostWatchOptions {
  /** Resolves names; must be the same as for the connections of requests. */
  readonly lookup?: LookupFunction;
  /** Called when a test finds that the server accepts no connections, and when it accepts connections again. */
  readonly onAway?: () => void;
  readonly onBack?: () => void;
}

/**
 * Detects within two seconds that a server's host has vanished, for example after a power failure. Connections to such
 * a host stay open for many minutes, and Node does not report whether sent data was received. So while a request gets
 * no data, this class opens a test connection. A running host accepts or refuses the test connection immediately, even
 * if its processes are busy. If the server was busy just before, detection can take `untakenMs` longer.
 */
export class HostWatch {
  readonly #url: URL;
  readonly #options: HostWatchOptions;
  #state: 'present' | 'refusing' | 'vanished' = 'present';
  /** Whether a test connection is being opened. */
  #trying = false;
  /**
   * The last test connection. The server's process closes this connection when it accepts the connection from the
   * host's queue.
   */
  #socket: Socket | undefined = undefined;
  #heardAtMs = Number.NEGATIVE_INFINITY;
  /** Whether there was another reason for a test since the last test began. */
  #isSuspect = false;
  readonly #waiting = new Set<() => void>();
  #timer: NodeJS.Timeout | undefined = undefined;
  #stopped = false;

  constructor(url: string, options: HostWatchOptions = {}) {
    this.#url = new URL(url);
    this.#options = options;
  }

  /** Whether the host does not react at all, so open requests to it will get no response. */
  get vanished(): boolean {
    return this.#state === 'vanished';
  }

  /** Whether the server did not accept the last connection. */
  get away(): boolean {
    return this.#state !== 'present';
  }

  /** Whether new requests should use another server: this server is away, or a test connection is not accepted yet. */
  get shouldAvoid(): boolean {
    return this.away || this.#trying;
  }

  /** Milliseconds since the server last sent data. */
  get silentMs(): number {
    return performance.now() - this.#heardAtMs;
  }

  /**
   * Calls `listener` once when the host vanishes. The returned function removes the listener. This method is for
   * streams, which may send no data for a long time.
   */
  whenVanished(listener: () => void): () => void {
    this.#waiting.add(listener);
    return () => this.#waiting.delete(listener);
  }

  /**
   * Reports a request that has received no data for a while. No test begins while the last test connection still waits
   * in the host's queue: the server is busy then, and more tests would only delay the connections of requests.
   */
  quiet(): void {
    if (this.#socket?.destroyed !== false) this.suspect();
  }

  /**
   * Reports a reason for a test, such as a response after which the server closes the connection: the server may be
   * stopping, and requests on other idle connections would be lost.
   */
  suspect(): void {
    this.#isSuspect = true;
    if (this.#timer === undefined && !this.#trying && !this.#stopped) void this.#test();
  }

  /** Reports that a connection for a request failed. */
  refused(): void {
    if (this.#state === 'present') this.#state = 'refusing';
    this.suspect();
  }

  /** Reports data from the server. */
  heard(): void {
    this.#heardAtMs = performance.now();
  }

  stop(): void {
    this.#stopped = true;
    this.#socket?.destroy();
    clearTimeout(this.#timer);
  }

  async #test(): Promise<void> {
    this.#trying = true;
    const startedMs = performance.now();
    this.#isSuspect = false;
    const result = await this.#connect();
    this.#trying = false;
    if (this.#stopped) return;
    const wasAway = this.away;
    if (result === 'refused') this.#state = 'refusing';
    // A server whose queue of new connections is full still responds on existing connections.
    else this.#state = result === 'accepted' || this.#heardAtMs > startedMs ? 'present' : 'vanished';
    if (wasAway !== this.away) (wasAway ? this.#options.onBack : this.#options.onAway)?.();
    if (this.vanished) {
      for (const listener of this.#waiting) listener();
      this.#waiting.clear();
    }
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      if (this.away || this.#isSuspect) void this.#test();
    }, retryMs);
    this.#timer.unref();
  }

  #connect(): Promise<ConnectResult> {
    const { hostname, port, protocol } = this.#url;
    return new Promise((resolve) => {
      const socket = connect({
        host: hostname.replace(/^\[|\]$/g, ''),
        port: Number(port) || (protocol === 'https:' ? 443 : 80),
        lookup: this.#options.lookup ?? lastingLookup,
      });
      this.#socket?.destroy();
      this.#socket = socket.unref();
      const finish = (result: ConnectResult): void => {
        clearTimeout(timer);
        if (result === 'accepted')
          socket
            .setTimeout(untakenMs, () => socket.destroy())
            .end()
            .resume();
        else socket.destroy();
        resolve(result);
      };
      // Node runs timers before network events. After a busy period, `setImmediate` lets the connection's events come
      // first.
      const timer = setTimeout(() => setImmediate(() => finish('no-reaction')), connectMs);
      socket.once('connect', () => finish('accepted'));
      socket.on('error', ({ code }: NodeJS.ErrnoException) => {
        finish(code === 'EHOSTUNREACH' || code === 'ETIMEDOUT' ? 'no-reaction' : 'refused');
      });
    });
  }
}
