/** Sends prepared requests on plain sockets, so that it needs much less CPU time than the servers. */
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { connect as connectTls, createSecureContext } from 'node:tls';
import { until } from '../../fixtures/until.ts';

export interface Target {
  readonly port: number;
  /** With TLS, each connection makes a full handshake. */
  readonly hasTls: boolean;
  readonly keepsConnections: boolean;
}

export interface Outcome {
  readonly number: number;
  /** `ok`, the code of a problem document, or why there was no response. */
  readonly result: string;
  /** When the request was due, and when it ended. */
  readonly dueMs: number;
  readonly endedMs: number;
}

/** The result of a request that was due while all connections were in use. */
export const unsent = 'unsent';
/** Below the gateway's limit for one address. */
const maxConnections = 4_000;
const giveUpMs = 30_000;
/** Verifying each certificate would make the generator slower than the gateway. */
const unverified = { secureContext: createSecureContext({ ca: [] }), rejectUnauthorized: false };
const readBuffer = Buffer.alloc(64 * 1024);

interface Connection {
  readonly socket: Socket;
  request: Pick<Outcome, 'number' | 'dueMs'> | undefined;
  /** Undefined until the head has arrived. */
  result: string | undefined;
  missingBytes: number;
}

export class Generator implements Disposable {
  readonly #target: Target;
  readonly #requestOf: (number: number) => string;
  readonly #all = new Set<Connection>();
  #idle: Connection[] = [];
  #open = 0;
  #sent = 0;
  #onOutcome: (outcome: Outcome) => void = () => {};

  /** `requestOf` returns the text of a request. No two get the same number. */
  constructor(target: Target, requestOf: (number: number) => string) {
    this.#target = target;
    this.#requestOf = requestOf;
  }

  /** Sends requests at a fixed rate, whether or not earlier ones have ended. Resolves when all have ended. */
  async openLoop(perSecond: number, ms: number): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    this.#onOutcome = (outcome) => outcomes.push(outcome);
    const startedMs = performance.now();
    const gapMs = 1_000 / perSecond;
    for (let dueMs = startedMs; dueMs < startedMs + ms; await delay(1)) {
      const untilMs = Math.min(performance.now(), startedMs + ms);
      for (; dueMs <= untilMs; dueMs += gapMs) this.#send(dueMs);
    }
    await this.#finish();
    return outcomes;
  }

  /** Keeps so many requests open. Resolves when all have ended. */
  async closedLoop(concurrency: number, ms: number): Promise<Outcome[]> {
    const outcomes: Outcome[] = [];
    const endMs = performance.now() + ms;
    this.#onOutcome = (outcome) => {
      outcomes.push(outcome);
      if (outcome.endedMs < endMs) this.#send(outcome.endedMs);
    };
    for (let i = 0; i < concurrency; i++) this.#send(performance.now());
    await delay(ms);
    await this.#finish();
    return outcomes;
  }

  [Symbol.dispose](): void {
    for (const { socket } of this.#all) socket.destroy();
  }

  async #finish(): Promise<void> {
    const overdue = setTimeout(() => this[Symbol.dispose](), giveUpMs);
    await until('all requests have ended', () => this.#open === 0, 2 * giveUpMs);
    clearTimeout(overdue);
  }

  #send(dueMs: number): void {
    const request = { number: this.#sent++, dueMs };
    if (this.#open >= maxConnections) {
      this.#onOutcome({ ...request, result: unsent, endedMs: dueMs });
      return;
    }
    const connection = this.#idle.pop() ?? this.#connect();
    this.#open++;
    connection.request = request;
    connection.socket.write(this.#requestOf(request.number), 'latin1');
  }

  #connect(): Connection {
    const { port, hasTls } = this.#target;
    const callback = (length: number): boolean => {
      this.#read(connection, length);
      return true;
    };
    const options = { port, host: '127.0.0.1', onread: { buffer: readBuffer, callback } };
    const socket = hasTls ? connectTls({ ...options, ...unverified }) : connect(options);
    const connection: Connection = { socket, request: undefined, result: undefined, missingBytes: 0 };
    this.#all.add(connection);
    let failure = 'closed';
    socket.on('error', ({ code = failure }: NodeJS.ErrnoException) => {
      failure = code;
    });
    socket.on('close', () => {
      this.#all.delete(connection);
      if (connection.request !== undefined) this.#end(connection, failure);
      else if (this.#idle.length > 0) this.#idle = this.#idle.filter((other) => other !== connection);
    });
    return connection;
  }

  /** Expects the head of a response in one piece, and with its length. */
  #read(connection: Connection, length: number): void {
    if (connection.result === undefined) {
      const text = readBuffer.toString('latin1', 0, Math.min(length, 4_096));
      connection.result = text[9] === '2' ? 'ok' : (/"code":"(\w+)"/.exec(text)?.[1] ?? text.slice(9, 12));
      connection.missingBytes = text.indexOf('\r\n\r\n') + 4 + Number(/content-length: (\d+)/i.exec(text)?.[1] ?? 0);
    }
    connection.missingBytes -= length;
    if (connection.missingBytes > 0) return;
    if (this.#target.keepsConnections) this.#idle.push(connection);
    else connection.socket.destroy();
    this.#end(connection, connection.result);
  }

  #end(connection: Connection, result: string): void {
    const { request } = connection;
    if (request === undefined) return;
    connection.request = undefined;
    connection.result = undefined;
    this.#open--;
    this.#onOutcome({ number: request.number, dueMs: request.dueMs, result, endedMs: performance.now() });
  }
}
