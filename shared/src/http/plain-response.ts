import { STATUS_CODES, validateHeaderValue } from 'node:http';
import type { Socket } from 'node:net';
import type { HttpResponse } from './http-exchange.ts';
import { oneWriteBytes } from './one-write.ts';

/** The response to a `PlainRequest`. It sends the same bytes as `ServerResponse`. */
export class PlainResponse implements HttpResponse {
  statusCode = 200;
  writableFinished = false;
  readonly #socket: Socket;
  readonly #keepAliveSeconds: number;
  readonly #headers: Record<string, string | number> = {};
  readonly #onClose: (() => void)[] = [];
  #hasHead = false;
  #isClosed = false;

  constructor(socket: Socket, keepAliveSeconds: number) {
    this.#socket = socket;
    this.#keepAliveSeconds = keepAliveSeconds;
  }

  get headersSent(): boolean {
    return this.#hasHead;
  }

  setHeader(name: string, value: string): void {
    this.#headers[name] = value;
  }

  /** `headers` include the length of the body. */
  writeHead(status: number, headers: Readonly<Record<string, string | number>>): void {
    this.statusCode = status;
    Object.assign(this.#headers, headers);
    this.#hasHead = true;
  }

  end(body: string | Buffer = ''): void {
    if (this.#isClosed) return;
    const head = this.#head();
    if (typeof body === 'string') {
      // Only ASCII takes one byte for each character. Node writes it faster if it need not look for others.
      const isAscii = this.#headers['content-length'] === body.length;
      this.#socket.write(head + body, isAscii ? 'latin1' : 'utf8');
    } else if (body.length <= oneWriteBytes) {
      this.#socket.write(head + body.toString('latin1'), 'latin1');
    } else {
      this.#socket.cork();
      this.#socket.write(head, 'latin1');
      this.#socket.write(body);
      this.#socket.uncork();
    }
    this.writableFinished = true;
    this.close();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  once(_event: 'close', listener: () => void): void {
    this.#onClose.push(listener);
  }

  /** Ends the response, whether it was sent or not. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const listener of this.#onClose) listener();
  }

  #head(): string {
    let head = `HTTP/1.1 ${this.statusCode} ${STATUS_CODES[this.statusCode]}\r\n`;
    for (const name in this.#headers) {
      const value = String(this.#headers[name]);
      validateHeaderValue(name, value);
      head += `${name}: ${value}\r\n`;
    }
    return `${head}Date: ${dateNow()}\r\nConnection: keep-alive\r\nKeep-Alive: timeout=${this.#keepAliveSeconds}\r\n\r\n`;
  }
}

let dateText = '';
let dateSecond = 0;

/** Formatting a date costs more than the rest of the head, and it changes only once per second. */
function dateNow(): string {
  const second = Math.floor(Date.now() / 1_000);
  if (second !== dateSecond) {
    dateSecond = second;
    dateText = new Date().toUTCString();
  }
  return dateText;
}
