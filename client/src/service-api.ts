import { GrapevineError } from './client-error.ts';
import { Http2Connection, type Http2Request } from './http2-connection.ts';
import type { Listener } from './live-connection.ts';
import { messagesIn, withPrefix } from './message-stream.ts';
import { type Bytes, encodeRequest, ResponseDecoder, type SubscribeRequest } from './subscribe-messages.ts';

/** An operation of the GraphQL API that `grapevine.v1.Messages` has too. */
export interface ServiceCall<Data> {
  readonly method: string;
  readonly request: object;
  /** Returns what the GraphQL operation returns. Throws if the response lacks something, as that of an earlier release. */
  readonly dataOf: (response: unknown) => Data;
}

export interface ServiceListener extends Listener {
  /** The server has accepted the subscription. If `end` comes first, it has not. */
  start(): void;
  /** Returns undefined if more messages can be taken now. Otherwise resolves when they can, or the subscription has ended. */
  room(): Promise<void> | undefined;
}

/** Posts a request. Resolves with its response. */
export type Post = (path: string, request: Http2Request) => Promise<Response>;

/** Sends JSON with the client's token to a path and resolves with the decoded response. Throws `GrapevineError`. */
type SendJson = (path: string, body: string, signal: AbortSignal | undefined, post: Post) => Promise<unknown>;

const service = '/grapevine.v1.Messages/';
const streamType = 'application/connect+proto';
/** Errors that the GraphQL API would return at the same moment too. */
const passing = ['RATE_LIMITED', 'OVERLOADED', 'NOT_YET', 'TOO_FEW_COPIES'];
/** After a failure of this API alone, the GraphQL API does everything for this time, in milliseconds. */
const pauseMs = 10_000;
/** Longest time until a subscription starts, in milliseconds: some proxies hold responses back until these are complete. */
const startMs = 10_000;
/** The server sends heartbeats every 10 s. A connection without any for this time is lost, in milliseconds. */
const silenceMs = 30_000;

/**
 * The API for services, by HTTP/2 to the gateway. It needs less work on both sides than GraphQL, but the platform, a proxy or the gateway may not
 * support it. Everything that fails here is therefore done by the GraphQL API, which also explains errors.
 */
export class ServiceApi {
  readonly #http2: Http2Connection;
  readonly #prefix: string;
  readonly #send: SendJson;
  #pausedUntilMs = 0;

  private constructor(http2: Http2Connection, prefix: string, send: SendJson) {
    this.#http2 = http2;
    this.#prefix = prefix;
    this.#send = send;
  }

  /** Returns undefined on platforms without HTTP/2. `url` is the gateway's address. */
  static forPlatform(url: string, send: SendJson): ServiceApi | undefined {
    const http2 = Http2Connection.forPlatform(url);
    return http2 && new ServiceApi(http2, new URL(url).pathname.replace(/\/$/, ''), send);
  }

  /** Whether calls have a chance now. */
  async isReady(): Promise<boolean> {
    return Date.now() >= this.#pausedUntilMs && this.#http2.isReady();
  }

  /** False if the platform or the server have not allowed HTTP/2 so far. */
  get isSupported(): boolean {
    return this.#http2.isSupported;
  }

  /** The response of a call as the GraphQL API returns it. `viaGraphql` sends the same operation there. */
  async call(
    { method, request, dataOf }: ServiceCall<unknown>,
    signal: AbortSignal | undefined,
    viaGraphql: () => Promise<unknown>,
  ): Promise<unknown> {
    if (!(await this.isReady())) return viaGraphql();
    try {
      const post: Post = (path, init) => this.#http2.post(this.#prefix + path, init);
      return { data: dataOf(await this.#send(service + method, JSON.stringify(request), signal, post)) };
    } catch (error) {
      if (signal?.aborted === true || (error instanceof GrapevineError && passing.includes(error.code))) throw error;
    }
    const result = await viaGraphql();
    const { errors } = result as { readonly errors?: unknown };
    if (errors === undefined) this.#pausedUntilMs = Date.now() + pauseMs;
    return result;
  }

  /** Starts a subscription and returns a function that ends it. Call it only after `isReady`. */
  subscribe(request: SubscribeRequest, token: string, listener: ServiceListener): () => void {
    const stop = new AbortController();
    const { signal } = stop;
    let isStarted = false;
    const giveUp = (): void => {
      if (isStarted) this.#http2.reset();
      else this.#pausedUntilMs = Date.now() + pauseMs;
      end();
    };
    let silence = setTimeout(giveUp, startMs);
    const end = (): void => {
      clearTimeout(silence);
      if (signal.aborted) return;
      stop.abort();
      listener.end(new GrapevineError('CONNECTION_FAILED', 'The connection was lost.'));
    };
    const receive = async (): Promise<void> => {
      const headers = { authorization: `Bearer ${token}`, 'content-type': streamType };
      const body = withPrefix(encodeRequest(request));
      const response = await this.#http2.post(`${this.#prefix}${service}Subscribe`, { headers, body, signal });
      if (response.body === null || response.headers.get('content-type') !== streamType) return;
      const decoder = new ResponseDecoder();
      const decode = (bytes: Bytes, start: number, end: number) => ({
        response: decoder.decode(bytes, start, end),
        size: end - start,
      });
      for await (const responses of messagesIn(response.body, decode)) {
        if (signal.aborted) return;
        clearTimeout(silence);
        if (!isStarted && responses.length > 0) {
          isStarted = true;
          listener.start();
        }
        for (const { response, size } of responses) if (response.message !== undefined) listener.next(response, size);
        await listener.room();
        if (signal.aborted) return;
        silence = setTimeout(giveUp, isStarted ? silenceMs : startMs);
      }
    };
    receive().then(end, end);
    return () => {
      clearTimeout(silence);
      stop.abort();
    };
  }
}
