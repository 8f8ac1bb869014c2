import { Readable } from 'node:stream';
import type { Connection, ConnectionUser } from './connection.ts';
import type { Flow, HttpRequestOptions, OutgoingRequest, ResponseSink } from './exchange.ts';
import { bodyFailure, Upload, writeWhole } from './request-body.ts';
import type { RequestHead } from './request-head.ts';
import { MalformedResponse, type ResponseHead, type ResponseHeads } from './response-head.ts';
import { type ResponseListener, ResponseParser } from './response-parser.ts';

const idleSeconds = /timeout=(\d+)/i;

/** One request, from the time when it waits for a connection until the end of its response. */
export class ClientRequest implements OutgoingRequest, ConnectionUser, ResponseListener, Flow {
  sent = false;
  readonly #options: HttpRequestOptions;
  readonly #head: RequestHead;
  readonly #parser: ResponseParser;
  /** Undefined once the request has ended. */
  #sink: ResponseSink | undefined;
  /** Undefined before the request was sent, and once it has ended. */
  #connection: Connection | undefined = undefined;
  #upload: Upload | undefined = undefined;
  #response: ResponseHead | undefined = undefined;
  #isPaused = false;

  constructor(options: HttpRequestOptions, head: RequestHead, heads: ResponseHeads, sink: ResponseSink) {
    this.#options = options;
    this.#head = head;
    this.#parser = new ResponseParser(heads, options.method, this);
    this.#sink = sink;
  }

  get hasEnded(): boolean {
    return this.#sink === undefined;
  }

  /** Sends the request, which must not have ended. */
  start(connection: Connection): void {
    const { body } = this.#options;
    this.#connection = connection;
    this.sent = true;
    connection.use(this);
    if (!(body instanceof Readable)) writeWhole(connection.socket, this.#head, body);
    else if (body.destroyed) this.fail(bodyFailure(body));
    else this.#upload = new Upload(connection.socket, this.#head, body, (error) => this.fail(error));
  }

  cancel(): void {
    const connection = this.#connection;
    this.#end();
    connection?.close();
  }

  fail(error: Error): void {
    const sink = this.#sink;
    this.cancel();
    sink?.failed(error, this.sent);
  }

  pause(): void {
    this.#isPaused = true;
    this.#connection?.socket.pause();
  }

  resume(): void {
    if (this.#isPaused) this.#connection?.socket.resume();
    this.#isPaused = false;
  }

  onData(bytes: Buffer): void {
    try {
      const extraBytes = this.#parser.read(bytes);
      if (extraBytes === undefined) return;
      if (this.#response?.status === 101) this.#upgrade(this.#response, bytes.subarray(bytes.length - extraBytes));
      else this.#complete(extraBytes === 0);
    } catch (error) {
      // A defect of the sink counts too. The server chooses what it gets, and must not be able to end the process.
      this.fail(error as Error);
    }
  }

  /** Simple servers reset the connection after an error, because they have not read the body of the request. */
  onEnd(isReset: boolean): void {
    const isError = (this.#response?.status ?? 0) >= 400;
    if (this.#parser.endsWithConnection && (!isReset || isError)) this.#complete(false);
  }

  onHead(head: ResponseHead): void {
    const { status, headers } = head;
    this.#response = head;
    if (status >= 200) this.#sink?.started(status, headers, this);
    else if (status > 101) this.#sink?.interim(status, headers);
  }

  onBody(chunk: Buffer): void {
    this.#sink?.received(chunk);
  }

  #upgrade({ headers }: ResponseHead, firstBytes: Buffer): void {
    if (!this.#options.upgrade || headers['upgrade'] === undefined) {
      throw new MalformedResponse('a switch to a protocol that was not requested');
    }
    const [sink, connection] = [this.#sink, this.#connection];
    this.#end();
    if (connection !== undefined) sink?.upgraded(headers, connection.detach(firstBytes));
  }

  /** `isClean`: whether nothing has followed the response. */
  #complete(isClean: boolean): void {
    const sink = this.#sink;
    const connection = this.#connection;
    const response = this.#response;
    // After an early response, the server may or may not read the rest of the body.
    const isWritten = this.#upload?.isComplete !== false;
    this.resume();
    this.#end();
    if (isClean && isWritten && this.#head.keepsAlive && response?.keepsAlive === true) {
      connection?.release(serverIdleMs(response));
    } else connection?.close();
    sink?.ended();
  }

  #end(): void {
    this.#sink = undefined;
    this.#connection = undefined;
    this.#upload?.stop();
    this.#upload = undefined;
    const { body } = this.#options;
    if (body instanceof Readable && this.sent) body.destroy();
  }
}

/** How long the server keeps an idle connection, if it says so in `Keep-Alive`. */
function serverIdleMs({ headers: { 'keep-alive': keepAlive } }: ResponseHead): number {
  const seconds = keepAlive === undefined ? undefined : idleSeconds.exec(String(keepAlive))?.[1];
  return seconds === undefined ? Number.POSITIVE_INFINITY : Number(seconds) * 1_000;
}
