import type { HttpRequestOptions } from './exchange.ts';

/** The first line and the headers of a request, and what they say about the rest of the connection. */
export interface RequestHead {
  /** One character for each byte. */
  readonly text: string;
  /** Undefined if the body is sent in chunks. */
  readonly bodyBytes: number | undefined;
  /** Whether another request may follow on the connection. */
  readonly keepsAlive: boolean;
}

/** RFC 9110 sections 5.5 and 5.6.2. Other characters could end a line, and so add headers or a whole request. */
const token = /^[!#$%&'*+.^_`|~\w-]+$/;
const notInValue = /[^\t -~\x80-\xff]/;
const target = /^[!-\xff]+$/;
const wholeNumber = /^0*\d{1,15}$/;

/** Servers expect a body with these methods. With others, some would read it as the next request. */
const methodsWithBody: ReadonlySet<string> = new Set(['POST', 'PUT', 'PATCH', 'QUERY', 'PROPFIND', 'PROPPATCH']);

/** `host` is the value of this header. Throws `RangeError` for anything that HTTP/1.1 does not allow in a head. */
export function requestHead({ method, path, headers, body, upgrade }: HttpRequestOptions, host: string): RequestHead {
  if (!token.test(method) || !target.test(path)) throw new RangeError('The method or path of a request is invalid.');
  let text = `${method} ${path} HTTP/1.1\r\nhost: ${host}\r\n`;
  let statedBytes: number | undefined;
  for (let index = 0; index < headers.length; index += 2) {
    const name = headers[index] ?? '';
    const value = headers[index + 1] ?? '';
    if (!token.test(name) || notInValue.test(value)) throw new RangeError('A header of a request is invalid.');
    if (name !== 'content-length') text += `${name}: ${value}\r\n`;
    else if (wholeNumber.test(value)) statedBytes = Number(value);
    else throw new RangeError('The length of a request is invalid.');
  }
  const bodyBytes = lengthOf(body) ?? statedBytes;
  const expectsBody = methodsWithBody.has(method);
  if (bodyBytes === undefined) text += 'transfer-encoding: chunked\r\n';
  else if (bodyBytes > 0 || expectsBody) text += `content-length: ${bodyBytes}\r\n`;
  if (upgrade)
    return { text: `${text}connection: upgrade\r\nupgrade: websocket\r\n\r\n`, bodyBytes, keepsAlive: false };
  // Some servers send a body in response to HEAD, which would look like the next response.
  if (method === 'HEAD') return { text: `${text}connection: close\r\n\r\n`, bodyBytes, keepsAlive: false };
  return { text: `${text}connection: keep-alive\r\n\r\n`, bodyBytes, keepsAlive: expectsBody || bodyBytes === 0 };
}

/** Returns undefined for a stream. */
function lengthOf(body: HttpRequestOptions['body']): number | undefined {
  if (body === undefined) return 0;
  return typeof body === 'string' || Buffer.isBuffer(body) ? Buffer.byteLength(body) : undefined;
}
