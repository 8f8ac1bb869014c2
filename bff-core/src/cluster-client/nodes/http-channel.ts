import { streamKeepAliveMs } from '@grapevine/shared/contracts/node-api.ts';
import { HostWatch } from '@grapevine/shared/http/host-watch.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { connector } from '@grapevine/shared/http-client/connector.ts';
import { Handshakes } from '@grapevine/shared/http-client/handshakes.ts';
import { HttpClient } from '@grapevine/shared/http-client/http-client.ts';
import { StreamedCall, type StreamedResponse } from '@grapevine/shared/http-client/streamed-call.ts';
import { type ChannelRequest, type ChannelResponse, JsonCall } from '@grapevine/shared/node-calls/json-call.ts';
import { failureOf, NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import type { NodeChannel } from './node-channel.ts';

/**
 * Timeout for opening a TCP connection: long enough for a busy process to notice the new connection. Calls have their
 * own timeouts.
 */
const connectTimeoutMs = 3_000;
/**
 * A node without spare CPU time takes seconds to begin a handshake. If connections were given up before that, the node
 * would spend its time on abandoned connections, and no new connection would ever be established.
 */
const handshakeMs = 30_000;
/** A node that has not begun a stream after this time hangs, and another node is tried. */
const streamHeadMs = 10_000;
/** A stream without any data for two and a half keep-alive periods is dead, even if its connection seems open. */
const streamSilenceMs = streamKeepAliveMs * 2.5;
/**
 * Milliseconds without a response after which a call checks whether the node's host has vanished, and between later
 * checks.
 */
const quietCallMs = 250;
/** Like `quietCallMs`, for streams. The interval is longer, because streams send no data most of the time. */
const quietStreamMs = 1_000;

/** The connections to one node. This class uses real timers, because it uses real sockets. */
export class HttpChannel implements NodeChannel {
  readonly url: string;
  readonly host: HostWatch;
  /**
   * `KnownNode` limits the open requests. Each kind of request has separate connections, so that no kind waits for
   * another.
   */
  readonly #clients: Readonly<Record<NonNullable<ChannelRequest['kind']> | 'call', HttpClient>>;
  readonly #streams: HttpClient;
  readonly #openCalls = new Set<JsonCall>();
  readonly #handshakes = new Handshakes();

  constructor(url: string, tls?: MutualTls) {
    this.url = url;
    // Handshakes that a vanished host has lost would keep calls from opening connections when the host is back.
    this.host = new HostWatch(url, { onAway: () => this.#handshakes.giveUp() });
    const connect = connector({ timeoutMs: connectTimeoutMs, handshakeMs, handshakes: this.#handshakes, tls });
    this.#clients = {
      call: new HttpClient(url, { connect, opensGradually: true }),
      check: new HttpClient(url, { connect, opensGradually: true }),
      'long poll': new HttpClient(url, { connect }),
    };
    // The node limits the number of streams.
    this.#streams = new HttpClient(url, { connect, headMs: streamHeadMs, silenceMs: streamSilenceMs });
  }

  async request(request: ChannelRequest, onWaiting?: () => void): Promise<ChannelResponse> {
    const { method, path, body, timeoutMs, signal, kind = 'call' } = request;
    signal?.throwIfAborted();
    if (this.host.vanished) throw this.#vanished('refused');
    const options = { method, path, headers: listOf(request.headers), body, upgrade: false };
    const call: JsonCall = new JsonCall(this, this.#clients[kind], options, () => {
      timer.refresh();
      onWaiting?.();
    });
    const abort = (): void => call.abort(signal?.reason);
    const timer = setTimeout(() => {
      call.abort(new NodeFailure('timeout', `${this.url} did not respond within ${Math.ceil(timeoutMs)} ms`));
    }, timeoutMs).unref();
    signal?.addEventListener('abort', abort);
    // Silence is normal for a long poll, so a long poll never tests the host. A long poll ends when another call finds
    // that the host is gone.
    const leaveHost =
      kind === 'long poll'
        ? this.host.whenVanished(() => call.abort(this.#vanished(call.isSent ? 'timeout' : 'refused')))
        : this.#watch(call, quietCallMs, (failure) => call.abort(failure));
    this.#openCalls.add(call);
    try {
      return await call.response;
    } finally {
      this.#openCalls.delete(call);
      clearTimeout(timer);
      leaveHost();
      signal?.removeEventListener('abort', abort);
    }
  }

  async open(path: string, headers: ChannelRequest['headers'], signal: AbortSignal): Promise<StreamedResponse> {
    signal.throwIfAborted();
    if (this.host.vanished) throw this.#vanished('timeout');
    const request = { method: 'GET', path, headers: listOf(headers), body: undefined, upgrade: false };
    const call = new StreamedCall(this.#streams, request, signal);
    const leaveHost = this.#watch(call, quietStreamMs, (failure) => call.destroy(failure));
    call.once('close', leaveHost);
    try {
      return await call.response;
    } catch (error) {
      signal.throwIfAborted();
      throw failureOf(this.url, error, call.isSent);
    }
  }

  async close(): Promise<void> {
    this.#streams.destroy();
    const clients = Object.values(this.#clients);
    // The clients would also wait for handshakes whose calls have ended.
    for (const client of clients) void client.close();
    await Promise.allSettled(this.#openCalls.values().map(({ response }) => response));
    for (const client of clients) client.destroy();
    this.#handshakes.close();
    this.host.stop();
  }

  /**
   * Checks every `everyMs` whether a call can still expect a response, and calls `end` if not. The returned
   * function stops the checks.
   */
  #watch(call: { readonly isSent: boolean }, everyMs: number, end: (failure: NodeFailure) => void): () => void {
    let waitedMs = 0;
    const check = (): void => {
      waitedMs += everyMs;
      // A frozen node completes no handshake. Unlike a busy node, a frozen node does not respond to other calls either.
      const isFrozen = !call.isSent && Math.min(waitedMs, this.host.silentMs) >= connectTimeoutMs;
      if (this.host.vanished) end(this.#vanished(call.isSent ? 'timeout' : 'refused'));
      else if (isFrozen) end(new NodeFailure('refused', `${this.url} accepts no connection, and sends nothing`));
      else this.host.quiet();
    };
    const timer = setInterval(check, everyMs).unref();
    return () => clearInterval(timer);
  }

  #vanished(kind: NodeFailure['kind']): NodeFailure {
    return new NodeFailure(kind, `the host of ${this.url} has vanished`);
  }
}

/** Returns alternating names and values. */
function listOf(headers: ChannelRequest['headers']): string[] {
  const list: string[] = [];
  for (const name in headers) list.push(name, headers[name] ?? '');
  return list;
}
