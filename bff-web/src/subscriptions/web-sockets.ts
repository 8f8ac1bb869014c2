import { type IncomingMessage, type Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { BffWebConfig } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import type { Identity, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { verifyGateway } from '@grapevine/shared/identity/verify-gateway.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { CloseCode, handleProtocols, makeServer } from 'graphql-ws';
import type { Logger } from 'pino';
import { type WebSocket, WebSocketServer } from 'ws';
import { graphQLErrorOf, presentErrors } from '../graphql/graphql-errors.ts';
import { graphqlPath } from '../graphql/yoga.ts';
import { type StartedSubscription, type SubscriptionParts, startSubscription } from './subscriptions.ts';

export interface WebSocketOptions {
  readonly subscriptions: SubscriptionParts;
  readonly verifier: IdentityVerifier;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly config: Pick<BffWebConfig, 'maxRequestBytes'>;
}

/** Concurrent subscriptions per connection; each needs its own stream at a node. */
const maxSubscriptions = 100;
/**
 * Messages that a client may send in a burst, and per second on average. The gateway counts a connection as one request, so its messages are
 * limited here. A page opens only a few subscriptions.
 */
const messageBurst = 200;
const messagesPerSecond = 20;
/** Time for the first message of a client, in milliseconds. */
const initTimeoutMs = 10_000;
/** Milliseconds between two pings: short enough that proxies do not close a quiet connection as idle. */
const pingMs = 12_000;
/** Consecutive pings without a response that are allowed, because earlier data may still be on its way to the client. */
const maxUnanswered = 5;
/** Milliseconds for a client to confirm the close of a connection, before it is terminated. */
const closeMs = 1_000;

/** Close codes in addition to those of the protocol (`CloseCode`). Clients reconnect after these two. */
const goingAway = 1001;
const tryAgainLater = 1013;

interface Connection {
  readonly socket: WebSocket;
  readonly identity: Identity;
  readonly requestId: string | undefined;
}

/**
 * Subscriptions over WebSockets, with the protocol `graphql-transport-ws`. The caller is the identity that the gateway signed for the upgrade
 * request.
 */
export class WebSockets {
  readonly #options: WebSocketOptions;
  readonly #sockets: WebSocketServer;
  readonly #protocol: ReturnType<typeof makeServer<Record<string, unknown>, Connection>>;
  readonly #pings: NodeJS.Timeout;
  readonly #unanswered = new WeakMap<WebSocket, number>();

  constructor(options: WebSocketOptions) {
    this.#options = options;
    const { subscriptions, config } = options;
    this.#sockets = new WebSocketServer({
      noServer: true,
      perMessageDeflate: false,
      maxPayload: config.maxRequestBytes,
      handleProtocols,
    });
    this.#protocol = makeServer({
      connectionInitWaitTimeout: initTimeoutMs,
      onSubscribe: ({ extra, subscriptions: open }, _id, params) => {
        const { identity, requestId, socket } = extra;
        // The library has already counted this subscription.
        if (Object.keys(open).length > maxSubscriptions) return [graphQLErrorOf(tooMany())];
        return startSubscription(subscriptions, params, { identity, requestId, cut: () => socket.terminate() });
      },
      // The library passes on what `onSubscribe` has returned.
      subscribe: (args) => (args as StartedSubscription).results,
      onError: ({ extra }, _id, _params, errors) =>
        presentErrors({ errors }, subscriptions.reportFor(extra.requestId)).errors?.map((error) => error.toJSON()),
    });
    this.#pings = setInterval(() => this.#ping(), pingMs);
  }

  /** Handles the upgrade requests of `server`. */
  take(server: Server): void {
    server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
      socket.on('error', () => socket.destroy());
      try {
        const identity = this.#verify(request);
        this.#sockets.handleUpgrade(request, socket, head, (client) => {
          this.#open({ socket: client, identity, requestId: requestIdOf(request) });
        });
      } catch (error) {
        refuse(request, socket, error);
      }
    });
  }

  /** Closes all connections. Clients reconnect elsewhere and continue with their last tokens. */
  close(): void {
    clearInterval(this.#pings);
    for (const socket of this.#sockets.clients) {
      socket.close(goingAway, 'This server stops.');
      setTimeout(() => socket.terminate(), closeMs).unref();
    }
  }

  #verify(request: IncomingMessage): Identity {
    const { pathname } = new URL(request.url ?? '/', 'http://web');
    if (pathname !== graphqlPath) throw new GrapevineError('NOT_FOUND', `There is no WebSocket at ${pathname}.`);
    return verifyGateway(this.#options.verifier, request);
  }

  #open(connection: Connection): void {
    const { socket, requestId } = connection;
    const { logger, clock } = this.#options;
    const budget = new MessageBudget(clock);
    // After invalid frames, the library closes the connection with the right code.
    socket.on('error', () => undefined);
    socket.on('pong', () => this.#unanswered.delete(socket));
    const closed = this.#protocol.opened(
      {
        protocol: socket.protocol,
        // Resolves when the data was passed to the connection. The next event is read from the cluster only after that.
        send: (data) => new Promise((resolve) => socket.send(data, () => resolve())),
        close: (code, reason) => socket.close(code, reason),
        onMessage: (take) => {
          socket.on('message', (data) => {
            if (!budget.take()) return socket.close(tryAgainLater, `Expected ${messagesPerSecond} messages a second.`);
            take(String(data)).catch((error: unknown) => {
              logger.error({ err: error, requestId }, 'a WebSocket message failed');
              socket.close(CloseCode.InternalServerError, 'Internal server error');
            });
          });
        },
      },
      connection,
    );
    socket.once('close', (code, reason) => {
      closed(code, String(reason)).catch((error: unknown) =>
        logger.error({ err: error, requestId }, 'a WebSocket failed'),
      );
    });
  }

  /** Detects vanished clients and keeps the connections of the others open. */
  #ping(): void {
    for (const socket of this.#sockets.clients) {
      const unanswered = this.#unanswered.get(socket) ?? 0;
      if (unanswered >= maxUnanswered) {
        socket.terminate();
        continue;
      }
      this.#unanswered.set(socket, unanswered + 1);
      socket.ping();
    }
  }
}

function tooMany(): GrapevineError {
  return new GrapevineError(
    'BAD_REQUEST',
    `Expected at most ${maxSubscriptions} subscriptions over one WebSocket; end one, or open another WebSocket.`,
  );
}

/** A token bucket with `messageBurst` tokens, refilled with `messagesPerSecond`. */
class MessageBudget {
  readonly #clock: Clock;
  #left = messageBurst;
  #countedMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#countedMs = clock.monotonicMs();
  }

  take(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#left = Math.min(messageBurst, this.#left + ((nowMs - this.#countedMs) * messagesPerSecond) / 1_000) - 1;
    this.#countedMs = nowMs;
    return this.#left >= 0;
  }
}

/** Responds to a rejected upgrade like to any other request. */
function refuse(request: IncomingMessage, socket: Socket, error: unknown): void {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.once('finish', () => socket.destroySoon());
  sendProblem(request, response, error);
}
