import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { Registry } from '@prometheus-io/client';
import { identityHeader } from '../contracts/headers.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { sendProblem } from '../http/problem-handler.ts';
import { defaultMaxWaitMs, exposeOverload, RequestPacer } from '../http/request-pacer.ts';
import { shareOf } from '../identity/request-share.ts';

/** These paths ask how the process is, so they never wait for other requests. */
const probes = ['/healthz', '/readyz', '/metrics'];

/** One object serves all refusals, because the stack trace of a new error would be much of their cost. */
const overloaded = new GrapevineError('OVERLOADED', 'A server behind the gateway is overloaded.', {
  retryAfterSeconds: 1,
});

type Refuse = (request: IncomingMessage, response: ServerResponse, error: GrapevineError) => void;

interface PacingOptions {
  /**
   * The gateway's `load.maxLoopDelayMs`. An operator who prefers slow responses to refusals needs that long wait in all
   * processes. A short wait is for the gateway alone, where a refusal wastes the least work.
   */
  readonly maxWaitMs?: number | undefined;
  /** Additional paths that never wait. */
  readonly checks?: readonly string[];
}

/**
 * Paces the requests of a BFF or a node by their principals, and refuses the requests for which the process has no
 * time.
 */
export class PacedRequests {
  readonly #pacer = new RequestPacer();
  readonly #checks: ReadonlySet<string | undefined>;

  constructor(registry: Registry, { maxWaitMs = defaultMaxWaitMs, checks = [] }: PacingOptions = {}) {
    this.#pacer.maxWaitMs = Math.max(maxWaitMs, defaultMaxWaitMs);
    this.#checks = new Set([...probes, ...checks]);
    exposeOverload(registry, this.#pacer);
  }

  /** Returns a listener that passes each request to `app` in its turn, by HTTP/1.1 or HTTP/2. */
  before(app: RequestListener, refuse: Refuse = sendProblem): RequestListener {
    return (request, response) => {
      if (this.#checks.has(request.url) || this.#pacer.mayBegin()) app(request, response);
      else this.#defer(request, response, app, refuse);
    };
  }

  /** Lets waiting requests yield to the new connections of `server`, and returns `server`. */
  watch(server: Server): Server {
    return server.on('connection', () => this.#pacer.connectionAccepted());
  }

  #defer(request: IncomingMessage, response: ServerResponse, app: RequestListener, refuse: Refuse): void {
    // The caller may have given up meanwhile, and a handler would then wait in vain for the connection to close.
    // With HTTP/2, `socket` stands for the stream, which is never writable for a HEAD request.
    const isWanted = (): boolean => (request.method === 'HEAD' ? !request.socket.destroyed : request.socket.writable);
    this.#pacer.defer({
      ...shareOf(request.headers[identityHeader]),
      begin: () => isWanted() && app(request, response),
      refuse: () => isWanted() && refuse(request, response, overloaded),
    });
  }
}
