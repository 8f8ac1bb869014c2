import { type IncomingMessage, type Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Caller } from '@grapevine/shared/cluster-client/caller.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { verifyGateway } from '@grapevine/shared/identity/verify-gateway.ts';
import { handleProtocols } from 'graphql-ws';
import { type WebSocket, WebSocketServer } from 'ws';
import { graphqlPath } from '../graphql/yoga.ts';
import { Heartbeat } from './heartbeat.ts';
import { type SessionParts, SocketSession } from './socket-session.ts';

export interface WebSocketOptions extends SessionParts {
  readonly verifier: IdentityVerifier;
  readonly maxRequestBytes: number;
}

/** Milliseconds for a client to confirm the close of a connection, before it is terminated. */
const closeMs = 1_000;
/** Clients reconnect after this close code. */
const goingAway = 1001;

/** Accepts WebSockets. The caller is the identity that the gateway signed for the upgrade request. */
export class WebSockets {
  readonly #options: WebSocketOptions;
  readonly #server: WebSocketServer;
  readonly #sessions = new Map<WebSocket, SocketSession>();
  readonly #heartbeat = new Heartbeat();
  #isClosed = false;

  constructor(options: WebSocketOptions) {
    this.#options = options;
    this.#server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: options.maxRequestBytes,
      handleProtocols,
    });
  }

  /** Handles the upgrade requests of `server`. */
  take(server: Server): void {
    server.on('upgrade', (request: IncomingMessage, connection: Socket, head: Buffer) => {
      connection.on('error', ignore);
      try {
        // Gateways still use their idle connections. Nothing would close this WebSocket, and the stop would time out.
        if (this.#isClosed) throw stopping();
        const caller = this.#verify(request);
        this.#server.handleUpgrade(request, connection, head, (socket) => this.#open(socket, connection, caller));
      } catch (error) {
        refuse(request, connection, error);
      }
    });
  }

  /** Counts what is open. */
  count(): { readonly sockets: number; readonly subscriptions: number } {
    const subscriptions = this.#sessions.values().reduce((sum, { openOperations }) => sum + openOperations, 0);
    return { sockets: this.#sessions.size, subscriptions };
  }

  /** Closes all connections and refuses new ones. Clients reconnect elsewhere and continue with their last tokens. */
  close(): void {
    this.#isClosed = true;
    this.#heartbeat.stop();
    for (const socket of this.#sessions.keys()) {
      socket.close(goingAway, 'This server stops.');
      setTimeout(() => socket.terminate(), closeMs).unref();
    }
  }

  #verify(request: IncomingMessage): Caller {
    const { pathname } = new URL(request.url ?? '/', 'http://web');
    if (pathname !== graphqlPath) throw new GrapevineError('NOT_FOUND', `There is no WebSocket at ${pathname}.`);
    return { identity: verifyGateway(this.#options.verifier, request), requestId: requestIdOf(request) };
  }

  #open(socket: WebSocket, connection: Socket, caller: Caller): void {
    socket.on('error', ignore);
    this.#sessions.set(socket, new SocketSession(socket, connection, caller, this.#options));
    this.#heartbeat.add(socket);
    socket.on('close', () => {
      this.#sessions.delete(socket);
      this.#heartbeat.delete(socket);
    });
  }
}

function stopping(): GrapevineError {
  return new GrapevineError('UNAVAILABLE', 'This service is stopping.', { retryAfterSeconds: 1 });
}

/** A connection closes by itself after an error; after invalid frames, with the right code. */
function ignore(): void {}

/** Responds to a rejected upgrade like to any other request. */
function refuse(request: IncomingMessage, socket: Socket, error: unknown): void {
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  response.assignSocket(socket);
  response.once('finish', () => socket.destroySoon());
  sendProblem(request, response, error);
}
