/** The parts of Node's `ClientHttp2Stream` that are used here. */
interface Http2Stream {
  on(event: 'response', listener: (headers: Http2Headers) => void): this;
  on(event: 'data', listener: (chunk: Uint8Array) => void): this;
  on(event: 'error', listener: (error: Error) => void): this;
  on(event: 'end' | 'close', listener: () => void): this;
  /** Above 0 if it was reset; Node then also reports its end. */
  readonly rstCode: number;
  end(body: string | Uint8Array): void;
  close(code: number): void;
  pause(): void;
  resume(): void;
}
type Http2Headers = Readonly<Record<string, string | number | undefined>>;

/** The same of `ClientHttp2Session`. */
interface Http2Session {
  readonly closed: boolean;
  readonly destroyed: boolean;
  readonly remoteSettings: { readonly maxConcurrentStreams?: number };
  request(headers: Http2Headers): Http2Stream;
  on(event: 'connect' | 'remoteSettings' | 'close', listener: () => void): this;
  on(event: 'error', listener: (error: { readonly code?: string }) => void): this;
  setTimeout(ms: number, listener: () => void): void;
  setLocalWindowSize(bytes: number): void;
  close(): void;
  destroy(): void;
  ref(): void;
  unref(): void;
}

interface Http2Module {
  connect(url: string, options: object): Http2Session;
}

export interface Http2Request {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
  readonly signal: AbortSignal;
}

/** Longest time to open a connection, in milliseconds: something that does not know HTTP/2 may never respond. */
const connectMs = 2_000;
/** After a failure, calls do not wait for the next attempt, which begins after this time at the earliest. In milliseconds. */
const reconnectMs = 10_000;
/** Milliseconds after which an unused connection is closed, as `fetch` does. */
const idleMs = 4_000;
/** How much of the responses may be on its way. The default of 64 KB would limit streams from far away to 1 MB/s. */
const windowBytes = 1024 * 1024;
/** Connections to the server. With the 128 streams that nginx allows on each, they carry more subscriptions than a cluster serves. */
const maxSessions = 64;
/** Code with which a client resets a request that it does not need any more. */
const cancel = 8;
/** Responses with these have no body, and `Response` accepts none. */
const statusesWithoutBody = [204, 205, 304];

/**
 * Sends requests by HTTP/2. Only Node offers this: browsers decide by themselves. Opens another connection when the server allows no more streams
 * on the open ones, because Node would hold the request back until a stream ends, and subscriptions never do.
 */
export class Http2Connection {
  readonly #http2: Http2Module;
  readonly #url: string;
  /** With the number of their open streams. */
  readonly #sessions = new Map<Http2Session, number>();
  #connecting: Promise<Http2Session | undefined> | undefined;
  #failedMs: number | undefined;
  #wasAccepted = false;

  private constructor(http2: Http2Module, url: string) {
    this.#http2 = http2;
    this.#url = url;
  }

  /** Returns undefined on platforms without HTTP/2. Connects with the first request. */
  static forPlatform(url: string): Http2Connection | undefined {
    const { process } = globalThis as { process?: { getBuiltinModule?: (name: string) => unknown } };
    // Deno and Bun imitate Node's module, with differences.
    if ('Deno' in globalThis || 'Bun' in globalThis) return undefined;
    const http2 = process?.getBuiltinModule?.('node:http2') as Http2Module | undefined;
    return http2 === undefined ? undefined : new Http2Connection(http2, url);
  }

  /** Resolves with whether requests can be sent. If the server does not speak HTTP/2, this is false until a later attempt has succeeded. */
  async isReady(): Promise<boolean> {
    if (usesOwnDispatcher()) return false;
    if (this.#open.length > 0) return true;
    if (this.#failedMs === undefined) return (await this.#connect()) !== undefined;
    if (Date.now() - this.#failedMs > reconnectMs) void this.#connect();
    return false;
  }

  /** False if the application's rules for requests forbid HTTP/2, or the server has refused it and never accepted it. */
  get isSupported(): boolean {
    return !usesOwnDispatcher() && (this.#wasAccepted || this.#failedMs === undefined);
  }

  /** Posts to a path. Rejects if no response arrives, or `signal` is aborted. */
  async post(path: string, request: Http2Request): Promise<Response> {
    for (;;) {
      const session = this.#open.find(
        (one) => this.#streamsOf(one) < (one.remoteSettings.maxConcurrentStreams ?? Infinity),
      );
      if (session !== undefined) return this.#send(session, path, request);
      if (
        request.signal.aborted ||
        this.#open.length === 0 ||
        this.#sessions.size >= maxSessions ||
        (await this.#connect()) === undefined
      ) {
        throw new Error('There is no connection with room for the request.');
      }
    }
  }

  #send(session: Http2Session, path: string, { headers, body, signal }: Http2Request): Promise<Response> {
    return new Promise((resolve, reject) => {
      const stream = session.request({ ':method': 'POST', ':path': path, ...headers });
      this.#count(session, 1);
      const abort = (): void => stream.close(cancel);
      signal.addEventListener('abort', abort);
      stream.on('close', () => {
        signal.removeEventListener('abort', abort);
        this.#count(session, -1);
        reject(new Error('The request was reset.'));
      });
      stream.on('error', reject);
      stream.on('response', (received) => resolve(responseOf(received, stream)));
      stream.end(body);
      if (signal.aborted) abort();
    });
  }

  /** Gives up the connections to a server that no longer responds. */
  reset(): void {
    for (const session of this.#sessions.keys()) session.destroy();
  }

  get #open(): readonly Http2Session[] {
    return [...this.#sessions.keys()].filter(({ closed, destroyed }) => !closed && !destroyed);
  }

  #streamsOf(session: Http2Session): number {
    return this.#sessions.get(session) ?? 0;
  }

  #count(session: Http2Session, change: number): void {
    if (session.destroyed) return;
    const streams = this.#streamsOf(session) + change;
    this.#sessions.set(session, streams);
    // An idle connection does not keep the process running.
    if (streams === 0) session.unref();
    else session.ref();
  }

  #connect(): Promise<Http2Session | undefined> {
    this.#connecting ??= this.#openSession().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  #openSession(): Promise<Http2Session | undefined> {
    return new Promise((resolve) => {
      const session = this.#http2.connect(this.#url, {
        settings: { enablePush: false, initialWindowSize: windowBytes },
      });
      const timer = setTimeout(() => session.destroy(), connectMs);
      session.on('connect', () => session.setLocalWindowSize(windowBytes));
      // Only a server that speaks HTTP/2 sends them.
      session.on('remoteSettings', () => {
        clearTimeout(timer);
        this.#count(session, 0);
        this.#wasAccepted = true;
        this.#failedMs = undefined;
        resolve(session);
      });
      let isDown = false;
      session.on('error', ({ code }) => {
        isDown = code === 'ECONNREFUSED';
      });
      session.on('close', () => {
        clearTimeout(timer);
        const wasOpen = this.#sessions.delete(session);
        // A server that is being restarted says nothing about its protocols.
        if (!wasOpen && !isDown) this.#failedMs = Date.now();
        resolve(undefined);
      });
      session.setTimeout(idleMs, () => {
        if (this.#streamsOf(session) === 0) session.close();
      });
    });
  }
}

/**
 * Whether the application has replaced the dispatcher of `fetch`, for example by one that uses a proxy. Its rules then apply to all requests. The
 * names are those with which copies of undici, the library behind `fetch`, find each other.
 */
function usesOwnDispatcher(): boolean {
  const globals = globalThis as { readonly [name: symbol]: object | undefined };
  const dispatcher =
    globals[Symbol.for('undici.globalDispatcher.2')] ?? globals[Symbol.for('undici.globalDispatcher.1')];
  return dispatcher !== undefined && dispatcher.constructor.name !== 'Agent';
}

function responseOf(received: Http2Headers, stream: Http2Stream): Response {
  const headers = new Headers();
  for (const [name, value] of Object.entries(received)) {
    if (!name.startsWith(':') && value !== undefined) headers.append(name, String(value));
  }
  const status = Number(received[':status']);
  if (statusesWithoutBody.includes(status)) return new Response(null, { status, headers });
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      let isOver = false;
      const end = (finish: () => void): void => {
        if (!isOver) finish();
        isOver = true;
      };
      stream.on('data', (chunk) => {
        if (isOver) return;
        controller.enqueue(chunk);
        if ((controller.desiredSize ?? 0) <= 0) stream.pause();
      });
      stream.on('error', (error) => end(() => controller.error(error)));
      stream.on('end', () => stream.rstCode === 0 && end(() => controller.close()));
      stream.on('close', () => end(() => controller.error(new Error('The response was reset.'))));
    },
    pull: () => stream.resume(),
    cancel: () => stream.close(cancel),
  });
  return new Response(body, { status, headers });
}
