import {
  type BffCommand,
  confirmedSize,
  gatewayCommandsSchema,
  sizeInWindow,
  windowSize,
} from '@grapevine/shared/contracts/edge/link.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import { CommandBatch, maxBatchCharacters } from '@grapevine/shared/web-sockets/command-batch.ts';
import type { WebSocket } from 'ws';
import type { ClientSocket, SocketListener } from './client-socket.ts';

/** A client's request for a socket. */
export interface SocketRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Decides on a request: throws to refuse it, or calls `accept` with a subprotocol and serves the returned socket. */
export type OpenSocket = (request: SocketRequest, accept: (protocol: string) => ClientSocket) => void;

/** The BFF's end of a link (`shared/src/contracts/edge/link.ts`). Its sockets close with it. */
export class GatewayLink {
  readonly #webSocket: WebSocket;
  readonly #open: OpenSocket;
  readonly #batch: CommandBatch<BffCommand>;
  readonly #sockets = new Map<number, LinkedSocket>();
  /** For each shared text, the number of its latest `send` command. Covers only the current turn of the event loop. */
  readonly #sends = new Map<string, number>();
  /** The length of all waiting prefixes. Counted apart, so that a large text still crosses the link only once. */
  #prefixCharacters = 0;

  constructor(webSocket: WebSocket, open: OpenSocket) {
    this.#webSocket = webSocket;
    this.#open = open;
    this.#batch = new CommandBatch((json) => {
      this.#sends.clear();
      this.#prefixCharacters = 0;
      webSocket.send(json);
    });
    webSocket.on('message', (data) => this.#receive(String(data)));
    webSocket.on('close', () => {
      for (const socket of this.#sockets.values()) socket.end();
    });
  }

  /** Sends the waiting commands, and then a close frame. */
  close(code: number, reason: string): void {
    this.#batch.flush();
    this.#webSocket.close(code, reason);
  }

  terminate(): void {
    this.#webSocket.terminate();
  }

  /** Adds a command of one of this link's sockets to the batch for the gateway. Returns the command's number. */
  command(command: BffCommand): number {
    return this.#batch.add(command);
  }

  /**
   * Called by this link's sockets: adds a receiver to the waiting command with the same text, or else adds a command.
   * Returns the command's number. `previous` is the number of the command with the socket's previous message, which
   * this message must not overtake.
   */
  send(id: number, previous: number, prefix: string, shared: string, suffix: string): number {
    if (this.#prefixCharacters >= maxBatchCharacters) this.#batch.flush();
    this.#prefixCharacters += prefix.length;
    const number = this.#sends.get(shared) ?? -1;
    const waiting = number < previous ? undefined : this.#batch.unsent(number);
    if (waiting?.[0] === 'send' && waiting[2] === suffix) {
      waiting[3].push(id);
      waiting[4].push(prefix);
      return number;
    }
    const added = this.#batch.add(['send', shared, suffix, [id], [prefix]], shared.length);
    this.#sends.set(shared, added);
    return added;
  }

  /** Removes one of this link's sockets. The socket itself calls this. */
  forget(id: number): void {
    this.#sockets.delete(id);
  }

  #receive(text: string): void {
    const commands = gatewayCommandsSchema.safeParse(jsonOrUndefined(text)).data;
    if (commands === undefined) {
      this.terminate();
      return;
    }
    for (const command of commands) {
      const socket = this.#sockets.get(command[1]);
      if (command[0] === 'message') socket?.receive(command[2]);
      else if (command[0] === 'read') socket?.confirm(command[2]);
      else if (command[0] === 'closed') socket?.end();
      else if (socket === undefined) this.#decide(command[1], { url: command[2], headers: command[3] });
    }
  }

  #decide(id: number, request: SocketRequest): void {
    try {
      this.#open(request, (protocol) => {
        this.command(['accept', id, protocol]);
        const socket = new LinkedSocket(this, id, protocol);
        this.#sockets.set(id, socket);
        return socket;
      });
    } catch {
      this.command(['refuse', id]);
    }
  }
}

class LinkedSocket implements ClientSocket {
  readonly protocol: string;
  readonly #link: GatewayLink;
  readonly #id: number;
  /** Undefined once the socket is closed. */
  #listener: SocketListener | undefined;
  /** The number of the command with the socket's latest message. */
  #previous = 0;
  /**
   * The size of the sent data that the gateway has not confirmed yet, and of the received data that this side has not
   * confirmed yet.
   */
  #sentSize = 0;
  #receivedSize = 0;

  constructor(link: GatewayLink, id: number, protocol: string) {
    this.#link = link;
    this.#id = id;
    this.protocol = protocol;
  }

  listen(listener: SocketListener): void {
    this.#listener = listener;
  }

  send(prefix: string, shared: string, suffix: string): boolean {
    if (this.#listener === undefined) return true;
    this.#previous = this.#link.send(this.#id, this.#previous, prefix, shared, suffix);
    this.#sentSize += sizeInWindow(prefix.length + shared.length + suffix.length);
    return this.#sentSize < windowSize;
  }

  close(code: number, reason: string): void {
    if (this.#listener !== undefined) this.#link.command(['close', this.#id, code, reason]);
    this.end();
  }

  terminate(): void {
    if (this.#listener !== undefined) this.#link.command(['terminate', this.#id]);
    this.end();
  }

  receive(text: string): void {
    this.#receivedSize += sizeInWindow(text.length);
    if (this.#receivedSize >= confirmedSize) {
      this.#link.command(['read', this.#id, this.#receivedSize]);
      this.#receivedSize = 0;
    }
    this.#listener?.onMessage(text);
  }

  confirm(size: number): void {
    this.#sentSize -= size;
    if (this.#sentSize < windowSize) this.#listener?.onDrain();
    else this.#listener?.onProgress();
  }

  end(): void {
    const listener = this.#listener;
    this.#listener = undefined;
    this.#link.forget(this.#id);
    listener?.onClose();
  }
}
