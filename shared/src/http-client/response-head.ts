import { HeaderLines } from '../http/header-lines.ts';
import type { ReceivedHeaders } from './exchange.ts';

/** The server does not speak HTTP/1.1. The message contains nothing of what it sent, which can be user data. */
export class MalformedResponse extends Error {
  override readonly name = 'MalformedResponse';

  constructor(found: string) {
    super(`received data that is not HTTP: ${found}`);
  }
}

export interface ResponseHead {
  readonly status: number;
  readonly headers: ReceivedHeaders;
  /** The length of the body in bytes, or how it ends. */
  readonly body: number | 'chunked' | 'until-close';
  /** Whether another request may follow on the connection. */
  readonly keepsAlive: boolean;
}

const statusLine = /^HTTP\/1\.[01] [1-9]\d\d(?: [^\r\n]*)?\r\n/;
/** RFC 9112 section 5. Folded lines do not match, as proxies may reject them. */
const headerLine = /^[!#$%&'*+.^_`|~\w-]+:[\t -~\x80-\xff]*$/;
const wholeNumber = /^0*\d{1,15}$/;
const endsWithChunked = /(?:^|,)[\t ]*chunked$/i;
const namesClose = /(?:^|[\t ,])close(?:$|[\t ,])/i;
const namesKeepAlive = /(?:^|[\t ,])keep-alive(?:$|[\t ,])/i;

/** Reads the heads of the responses of one server. */
export class ResponseHeads {
  readonly #lines = new HeaderLines(headerLine);

  /** `text` ends with the empty line. `method` is that of the request. Throws `MalformedResponse`. */
  read(text: string, method: string): ResponseHead {
    if (!statusLine.test(text)) throw new MalformedResponse('an invalid status line');
    const status = Number(text.slice('HTTP/1.1 '.length, 'HTTP/1.1 200'.length));
    const headers = this.#headersIn(text);
    const announced = announcedBody(headers);
    const isPersistent = allowsReuse(headers, text.startsWith('HTTP/1.1'));
    if (status >= 200 && status !== 204 && status !== 304 && method !== 'HEAD') {
      const body = announced ?? 'until-close';
      return { status, headers, body, keepsAlive: isPersistent && body !== 'until-close' };
    }
    // These never have a body. A server that announces one may still send it.
    return { status, headers, body: 0, keepsAlive: isPersistent && (announced ?? 0) === 0 };
  }

  #headersIn(text: string): ReceivedHeaders {
    const lines = this.#lines.read(text);
    if (lines === undefined) throw new MalformedResponse('an invalid header');
    const headers: Record<string, string | string[]> = {};
    for (const { name, value } of lines) {
      const before = headers[name];
      if (typeof before === 'string') headers[name] = [before, value];
      else if (Array.isArray(before)) before.push(value);
      else headers[name] = value;
    }
    return headers;
  }
}

/** RFC 9112 section 6.3. Rejects everything about which two readers could disagree. */
function announcedBody(headers: ReceivedHeaders): ResponseHead['body'] | undefined {
  const { 'content-length': length, 'transfer-encoding': codings } = headers;
  if (codings !== undefined) {
    if (length !== undefined) throw new MalformedResponse('both a length and a transfer coding');
    return endsWithChunked.test(String(codings)) ? 'chunked' : 'until-close';
  }
  if (length === undefined) return undefined;
  if (typeof length !== 'string' || !wholeNumber.test(length)) throw new MalformedResponse('an invalid length');
  return Number(length);
}

/** RFC 9112 section 9.3. */
function allowsReuse({ connection = '' }: ReceivedHeaders, isHttp11: boolean): boolean {
  if (connection === 'keep-alive') return true;
  const options = String(connection);
  return !namesClose.test(options) && (isHttp11 || namesKeepAlive.test(options));
}
