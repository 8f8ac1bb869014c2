import { type IncomingMessage, type Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { linkHeader, linkPath } from '@grapevine/shared/contracts/edge/link.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { verifyGateway } from '@grapevine/shared/identity/verify-gateway.ts';
import { Heartbeat } from '@grapevine/shared/web-sockets/heartbeat.ts';
import { handleProtocols } from 'graphql-ws';
import { type WebSocket, WebSocketServer } from 'ws';
import { graphqlPath } from '../graphql/yoga.ts';
import type { ClientSocket } from './client-socket.ts';
import { DirectSocket } from './direct-socket.ts';
import { GatewayLink } from './gateway-link.ts';
import { type SessionParts, SocketSession } from './socket-session.ts';

export interface WebSocketOptions extends SessionParts {
  readonly verifier: IdentityVerifier;
  readonly maxRequestBytes: number;
}

/** Milliseconds for a client to confirm the close of a connection, before it is terminated. */
const closeMs = 1_000;
/** Clients reconnect after this close code. */
const goingAway = 1001;

const serverOptions = { noServer: true, clientTracking: false, perMessageDeflate: false };

/**
 * Accepts the WebSockets of clients, directly or through the links of gateways. The caller is the identity that the
 * gateway signed for the client's request.
 */
export class WebSockets {
  readonly #options: WebSocketOptions;
  readonly #clientServer: WebSocketServer;
  /**
   * A link's messages have no size limit: each carries the messages of many clients, and the clients' flow-control
   * windows limit the total.
   */
  readonly #linkServer = new WebSocketServer({ ...serverOptions, maxPayload: 0 });
  readonly #sessions = new Map<ClientSocket, SocketSession>();
  readonly #links = new Set<GatewayLink>();
  readonly #heartbeat = new Heartbeat();
  #isClosed = false;

  constructor(options: WebSocketOptions) {
    this.#options = options;
    const maxPayload = options.maxRequestBytes;
    this.#clientServer = new WebSocketServer({ ...serverOptions, maxPayload, handleProtocols });
    this.#clientServer.on('headers', (lines) => lines.push(`${linkHeader}: ${maxPayload}`));
  }

  /** Handles the upgrade requests of `server`. */
  take(server: Server): void {
    server.on('upgrade', (request: IncomingMessage, connection: Socket, head: Buffer) => {
      connection.on('error', ignore);
      try {
        if (request.url === linkPath) this.#acceptLink(request, connection, head);
        else this.#acceptClient(request, connection, head);
      } catch (error) {
        refuse(request, error);
      }
    });
  }

  /** Counts what is open. */
  count(): Readonly<Record<'sockets' | 'subscriptions' | 'links', number>> {
    const subscriptions = this.#sessions.values().reduce((sum, { openSubscriptions }) => sum + openSubscriptions, 0);
    return { sockets: this.#sessions.size, subscriptions, links: this.#links.size };
  }

  /**
   * Closes all connections and refuses new connections. Clients reconnect elsewhere and continue with their last
   * tokens.
   */
  close(): void {
    this.#isClosed = true;
    this.#heartbeat.stop();
    for (const socket of [...this.#sessions.keys(), ...this.#links]) {
      socket.close(goingAway, 'This server stops.');
      setTimeout(() => socket.terminate(), closeMs).unref();
    }
  }

  #acceptClient(request: IncomingMessage, connection: Socket, head: Buffer): void {
    const caller = this.#callerOf(request);
    this.#clientServer.handleUpgrade(request, connection, head, (webSocket) => {
      this.#watch(webSocket);
      this.#serve(new DirectSocket(webSocket, connection), caller);
    });
  }

  #acceptLink(request: IncomingMessage, connection: Socket, head: Buffer): void {
    this.#requireRunning();
    const { subject, scopes } = verifyGateway(this.#options.verifier, request);
    // Only a gateway may open a link. A gateway route for all paths would also forward a client's request to this path.
    if (subject !== 'gateway' || scopes.length > 0) throw new GrapevineError('FORBIDDEN', 'Only gateways open links.');
    this.#linkServer.handleUpgrade(request, connection, head, (webSocket) => {
      this.#watch(webSocket);
      const link = new GatewayLink(webSocket, ({ url, headers }, accept) => {
        const caller = this.#callerOf({ url, headers, socket: connection });
        this.#serve(accept(handleProtocols(headers['sec-websocket-protocol'] ?? '') || ''), caller);
      });
      this.#links.add(link);
      webSocket.on('close', () => this.#links.delete(link));
    });
  }

  #callerOf(request: Pick<IncomingMessage, 'url' | 'headers' | 'socket'>): Caller {
    this.#requireRunning();
    const { url = '/' } = request;
    const pathname = URL.parse(url, 'http://web')?.pathname ?? url;
    if (pathname !== graphqlPath) throw new GrapevineError('NOT_FOUND', `There is no WebSocket at ${pathname}.`);
    return { identity: verifyGateway(this.#options.verifier, request), requestId: requestIdOf(request) };
  }

  /**
   * Throws `UNAVAILABLE` after `close`. During a shutdown, gateways can still send upgrade requests on their idle
   * connections. Nothing would close a WebSocket that is accepted then, and the shutdown would time out.
   */
  #requireRunning(): void {
    if (this.#isClosed) throw new GrapevineError('UNAVAILABLE', 'This service is stopping.', { retryAfterSeconds: 1 });
  }

  #watch(webSocket: WebSocket): void {
    webSocket.on('error', ignore);
    this.#heartbeat.add(webSocket);
  }

  #serve(socket: ClientSocket, caller: Caller): void {
    const session = new SocketSession(socket, caller, this.#options, () => this.#sessions.delete(socket));
    this.#sessions.set(socket, session);
    session.start();
  }
}

/** A connection closes by itself after an error; after invalid frames, with the right code. */
function ignore(): void {}

/** Responds to a rejected upgrade like to any other request. */
function refuse(request: IncomingMessage, error: unknown): void {
  // For a request with a body, the event `upgrade` has only a wrapper of the socket.
  const { socket } = request;
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  try {
    response.assignSocket(socket);
  } catch {
    // The request was sent before the previous response had finished. Both cannot use the connection.
    socket.destroy();
    return;
  }
  response.once('finish', () => socket.destroySoon());
  sendProblem(request, response, error);
}
