import { type BffCommand, bffCommandsSchema, type GatewayCommand } from '@grapevine/shared/contracts/edge/link.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { CommandBatch } from '@grapevine/shared/web-sockets/command-batch.ts';
import { Heartbeat } from '@grapevine/shared/web-sockets/heartbeat.ts';
import type { WebSocket } from 'ws';
import { LinkedSocket, type SocketCarrier, type SocketRequest } from './linked-socket.ts';

/**
 * From this many characters on, a shared text is sent as a separate fragment (RFC 6455 section 5.4), and is not copied
 * behind each prefix. A message of 1 MiB to 1,000 sockets would otherwise take 1 GiB.
 */
const fragmentCharacters = 64 * 1024;

/** What a link tells its instance. */
export interface LinkOwner {
  readonly clock: Clock;
  /** The BFF has sent something. */
  onHeard(): void;
  /** The last socket of the link has closed. */
  onEmpty(link: Link): void;
}

/** The gateway's end of a link (`shared/src/contracts/edge/link.ts`). Its sockets close with it. */
export class Link implements SocketCarrier {
  readonly heartbeat = new Heartbeat();
  readonly clock: Clock;
  /** Whether the link may be dead: a request has given up, and the BFF has sent nothing since that request began. */
  isSuspect = false;
  readonly #webSocket: WebSocket;
  readonly #owner: LinkOwner;
  readonly #batch: CommandBatch<GatewayCommand>;
  readonly #sockets = new Map<number, LinkedSocket>();
  /**
   * Batches that were made before the handshake ended. They contain only requests for sockets, whose number the
   * instance limits.
   */
  #early: string[] | undefined = [];
  #lastId = 0;
  /** The value of `#lastId` at the BFF's latest message. Sockets with a higher id were requested after that message. */
  #lastIdWhenHeard = 0;

  /** `webSocket` is still connecting. */
  constructor(webSocket: WebSocket, owner: LinkOwner) {
    this.#webSocket = webSocket;
    this.#owner = owner;
    this.clock = owner.clock;
    this.#batch = new CommandBatch((json) =>
      this.#early === undefined ? webSocket.send(json) : this.#early.push(json),
    );
    webSocket.on('open', () => {
      for (const json of this.#early ?? []) webSocket.send(json);
      this.#early = undefined;
      this.heartbeat.add(webSocket);
    });
    webSocket.on('message', (data) => this.#receive(String(data)));
    // The error needs no handling, because the event `close` follows.
    webSocket.on('error', () => {});
    webSocket.on('close', () => {
      this.heartbeat.stop();
      for (const socket of this.#sockets.values()) socket.lose();
    });
  }

  get size(): number {
    return this.#sockets.size;
  }

  get isConnected(): boolean {
    return this.#early === undefined;
  }

  get isClosing(): boolean {
    return this.#webSocket.readyState >= this.#webSocket.CLOSING;
  }

  /** Asks the BFF for a socket. */
  open(request: SocketRequest): LinkedSocket {
    const id = ++this.#lastId;
    const socket = new LinkedSocket(this, id, request);
    this.#sockets.set(id, socket);
    this.command(['open', id, request.path, request.headers]);
    return socket;
  }

  command(command: GatewayCommand, characters?: number): void {
    this.#batch.add(command, characters);
  }

  forget(id: number): void {
    if (!this.#sockets.delete(id)) return;
    if (id > this.#lastIdWhenHeard) this.isSuspect = true;
    if (this.#sockets.size === 0) this.#owner.onEmpty(this);
  }

  /** The BFF ends the sessions of all its sockets. */
  destroy(): void {
    this.#webSocket.terminate();
  }

  #receive(text: string): void {
    this.#owner.onHeard();
    this.#lastIdWhenHeard = this.#lastId;
    this.isSuspect = false;
    const corked: LinkedSocket[] = [];
    try {
      for (const command of bffCommandsSchema.parse(JSON.parse(text))) this.#execute(command, corked);
    } catch {
      // Only a faulty BFF sends invalid commands. Its clients reconnect.
      this.destroy();
    }
    for (const socket of corked) socket.uncork();
  }

  #execute(command: BffCommand, corked: LinkedSocket[]): void {
    if (command[0] === 'send') {
      this.#send(command, corked);
      return;
    }
    const socket = this.#sockets.get(command[1]);
    if (command[0] === 'read') socket?.confirm(command[2]);
    else if (command[0] === 'accept') socket?.accept(command[2]);
    else if (command[0] === 'close') socket?.close(command[2], command[3]);
    else socket?.lose();
  }

  /** All messages of a batch for one socket need only one write. */
  #send([, shared, suffix, ids, prefixes]: Extract<BffCommand, { 0: 'send' }>, corked: LinkedSocket[]): void {
    // Most clients number their subscriptions, so a few prefixes are shared by many sockets.
    const encoded = new Map<string, Buffer[]>();
    const rest = shared.length < fragmentCharacters ? undefined : Buffer.from(shared + suffix);
    const encode = (prefix: string): Buffer[] =>
      rest === undefined ? [Buffer.from(prefix + shared + suffix)] : [Buffer.from(prefix), rest];
    for (const [i, id] of ids.entries()) {
      const socket = this.#sockets.get(id);
      const prefix = prefixes[i] ?? '';
      if (socket === undefined) continue;
      if (socket.cork()) corked.push(socket);
      socket.send(encoded.getOrInsertComputed(prefix, encode), prefix.length + shared.length + suffix.length);
    }
  }
}
