import type { Duplex } from 'node:stream';
import { confirmedSize, type GatewayCommand, sizeInWindow, windowSize } from '@grapevine/shared/contracts/edge/link.ts';
import type { OutgoingRequest } from '@grapevine/shared/http-client/exchange.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Heartbeat } from '@grapevine/shared/web-sockets/heartbeat.ts';
import { MessageBudget, messagesPerSecond, tryAgainLater } from '@grapevine/shared/web-sockets/message-budget.ts';
import { ReadProgress } from '@grapevine/shared/web-sockets/read-progress.ts';
import type { WebSocket } from 'ws';
import type { RequestContext } from '../../../request/request-context.ts';

/** The link of a socket. */
export interface SocketCarrier {
  readonly heartbeat: Heartbeat;
  readonly clock: Clock;
  readonly isConnected: boolean;
  command(command: GatewayCommand, characters?: number): void;
  /** Nothing more is sent or received for this socket. */
  forget(id: number): void;
}

/** A client's request for a socket. Exactly one of the two functions is called, unless the request is cancelled. */
export interface SocketRequest {
  readonly path: string;
  readonly headers: Record<string, string>;
  /** The largest message that the BFF takes from a client. */
  readonly maxMessageBytes: number;
  readonly onAccepted: (socket: LinkedSocket) => void;
  /** The BFF has refused the socket, or the link has closed before a response. */
  readonly onDeclined: () => void;
}

interface Client {
  readonly webSocket: WebSocket;
  readonly connection: Duplex;
  readonly progress: ReadProgress;
}

/** Milliseconds for a client to confirm the gateway's own close frame. Shutdowns and revocations must be quick. */
const endMs = 2_000;
/**
 * A byte of a message is charged like this many bytes of a body, because a message is parsed on the link, and again by
 * the BFF before any quota applies.
 */
const messageWeight = 4;
const lastFragment = { binary: false, fin: true };
const earlierFragment = { binary: false, fin: false };

/** One client's WebSocket on a link: first as a request to the BFF, and after `attach` with the client's connection. */
export class LinkedSocket implements OutgoingRequest {
  readonly maxMessageBytes: number;
  /** The subprotocol that the BFF has chosen, or an empty text. */
  protocol = '';
  readonly #link: SocketCarrier;
  readonly #id: number;
  /** Undefined once the BFF has responded. */
  #request: SocketRequest | undefined;
  #client: Client | undefined;
  /** The fragments of the messages that arrived before the client was attached: at most one flow-control window. */
  #early: (readonly Buffer[])[] | undefined;
  /** Set once the socket has ended: the function that tells the client, which may be attached only later. */
  #ending: ((client: Client) => void) | undefined;
  /**
   * The size of the messages that the BFF has not confirmed yet, and of the messages that this side has not confirmed.
   */
  #sentSize = 0;
  #receivedSize = 0;
  #isCorked = false;
  /** Resolves once all of the client's messages have been charged and forwarded. */
  #received = Promise.resolve();

  constructor(link: SocketCarrier, id: number, request: SocketRequest) {
    this.#link = link;
    this.#id = id;
    this.#request = request;
    this.maxMessageBytes = request.maxMessageBytes;
  }

  get sent(): boolean {
    return this.#link.isConnected;
  }

  /** Connects the client, after the handshake. Its WebSocket must not respond to pings by itself. */
  attach(webSocket: WebSocket, connection: Duplex, context: RequestContext): void {
    this.#client = { webSocket, connection, progress: new ReadProgress(webSocket) };
    const { progress } = this.#client;
    webSocket.on('error', ignore);
    for (const fragments of this.#early ?? []) write(webSocket, fragments);
    this.#early = undefined;
    if (this.#ending !== undefined) {
      this.#ending(this.#client);
      return;
    }
    this.#link.heartbeat.add(webSocket);
    // The BFF limits the client's messages, but never sees the client's pings and pongs.
    const budget = new MessageBudget(this.#link.clock);
    const countFrame = (): void => {
      if (!budget.take()) this.end(tryAgainLater, `Expected ${messagesPerSecond} messages a second.`);
    };
    let unanswered: Buffer | undefined;
    webSocket.on('pong', (data) => {
      if (!progress.isShownBy(data)) countFrame();
      else if (connection.writableNeedDrain) this.#link.command(['read', this.#id, 0]);
    });
    webSocket.on('ping', (data) => {
      countFrame();
      // Pongs for a client that reads nothing would pile up. A pong for the latest ping is enough (RFC 6455 section
      // 5.5.3).
      if (connection.writableNeedDrain) unanswered = data;
      else webSocket.pong(data);
    });
    webSocket.on('message', (data) => this.#receive(data as Buffer, context));
    connection.on('drain', () => {
      if (unanswered !== undefined) webSocket.pong(unanswered);
      unanswered = undefined;
      this.#confirmIfRead();
    });
    this.#confirmIfRead();
  }

  /** The client has gone. */
  cancel(): void {
    this.#request = undefined;
    this.#tellBff();
    this.#finish(ignore);
  }

  /** The gateway closes the client's WebSocket. What the client sends from now on does not reach the BFF. */
  end(code: number, reason = ''): void {
    this.#tellBff();
    this.close(code, reason);
    setTimeout(() => this.#client?.webSocket.terminate(), endMs).unref();
  }

  accept(protocol: string): void {
    const request = this.#request;
    this.#request = undefined;
    this.protocol = protocol;
    request?.onAccepted(this);
  }

  /** The BFF closes the client's WebSocket. */
  close(code: number, reason: string): void {
    this.#finish(({ webSocket }) => {
      // The client's close frame has to be read.
      webSocket.resume();
      webSocket.close(code, reason);
    });
  }

  /** The BFF has refused or dropped the socket, or the link has closed. */
  lose(): void {
    const request = this.#request;
    this.#request = undefined;
    this.uncork();
    this.#finish(({ webSocket }) => webSocket.terminate());
    request?.onDeclined();
  }

  /** Holds back writes until `uncork`. Returns false if writes are held back already. */
  cork(): boolean {
    if (this.#isCorked) return false;
    this.#isCorked = true;
    this.#client?.connection.cork();
    return true;
  }

  uncork(): void {
    if (!this.#isCorked) return;
    this.#isCorked = false;
    this.#client?.connection.uncork();
    this.#confirmIfRead();
  }

  /** Sends a text message of so many characters to the client. */
  send(fragments: readonly Buffer[], characters: number): void {
    if (this.#client === undefined) this.#early = [...(this.#early ?? []), fragments];
    else write(this.#client.webSocket, fragments);
    this.#client?.progress.sent(characters);
    this.#receivedSize += sizeInWindow(characters);
  }

  /** The BFF has read this much of the client's messages. */
  confirm(size: number): void {
    this.#sentSize -= size;
    if (this.#sentSize < windowSize) this.#client?.webSocket.resume();
  }

  /** A message is charged before the link and the BFF have to parse it. */
  #receive(data: Buffer, context: RequestContext): void {
    if (context.chargeBytes === undefined) {
      this.#forward(String(data));
      return;
    }
    this.#received = this.#received
      .then(() =>
        this.#ending === undefined ? context.chargeBytes?.(context, messageWeight * data.length) : undefined,
      )
      .then(
        () => this.#forward(String(data)),
        () => this.end(tryAgainLater, 'The messages exceed the rate of their user.'),
      );
  }

  #forward(text: string): void {
    if (this.#ending !== undefined) return;
    this.#link.command(['message', this.#id, text], text.length);
    this.#sentSize += sizeInWindow(text.length);
    if (this.#sentSize >= windowSize) this.#client?.webSocket.pause();
  }

  #confirmIfRead(): void {
    if (this.#receivedSize < confirmedSize || this.#client?.connection.writableNeedDrain !== false) return;
    this.#link.command(['read', this.#id, this.#receivedSize]);
    this.#receivedSize = 0;
  }

  #tellBff(): void {
    if (this.#ending === undefined) this.#link.command(['closed', this.#id]);
  }

  #finish(ending: (client: Client) => void): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    this.#link.forget(this.#id);
    if (this.#client !== undefined) ending(this.#client);
  }
}

function write(webSocket: WebSocket, fragments: readonly Buffer[]): void {
  let left = fragments.length;
  for (const fragment of fragments) webSocket.send(fragment, --left === 0 ? lastFragment : earlierFragment);
}

/** A connection closes by itself after an error; after invalid frames, it closes with the right code. */
function ignore(): void {}
