import { once } from 'node:events';
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type IncomingHttpHeaders,
  type IncomingHttpStatusHeader,
} from 'node:http2';
import { text } from 'node:stream/consumers';

export interface Http2Answer {
  readonly status: number | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** A client with one connection to a gateway, by prior knowledge. */
export class Http2Client {
  readonly session: ClientHttp2Session;
  readonly #headers: Readonly<Record<string, string>>;
  /** Codes of the GOAWAY frames that it received. */
  readonly goaways: number[] = [];

  /** `headers` are sent with every request. */
  constructor(url: string, headers: Readonly<Record<string, string>> = {}) {
    this.session = connect(url);
    this.#headers = headers;
    this.session.on('error', () => {});
    this.session.on('goaway', (code) => this.goaways.push(code));
  }

  /** Starts a request whose body the caller sends. */
  open(path: string, headers: Readonly<Record<string, string>> = {}): ClientHttp2Stream {
    const stream = this.session.request({ ':path': path, ...this.#headers, ...headers }, { endStream: false });
    stream.on('error', () => {});
    return stream;
  }

  async ask(path: string, headers: Readonly<Record<string, string>> = {}, body?: string): Promise<Http2Answer> {
    const method = body === undefined ? 'GET' : 'POST';
    const stream = this.session.request(
      { ':method': method, ':path': path, ...this.#headers, ...headers },
      { endStream: body === undefined },
    );
    if (body !== undefined) stream.end(body);
    const [received] = (await once(stream, 'response')) as [IncomingHttpHeaders & IncomingHttpStatusHeader];
    return { status: received[':status'], headers: received, body: await text(stream) };
  }

  close(): void {
    this.session.destroy();
  }
}
