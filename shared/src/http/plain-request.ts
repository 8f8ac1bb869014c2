import type { IncomingHttpHeaders } from 'node:http';
import { traceparentHeader } from '../tracing/traceparent.ts';
import { HeaderLines } from './header-lines.ts';
import type { HttpRequest } from './http-exchange.ts';

/** A complete request. */
export interface PlainRequest extends HttpRequest {
  readonly method: string;
  /** Path and query. */
  readonly url: string;
  readonly body: Buffer;
}

/** What the first bytes on a connection are: a complete request, the beginning of one, or something that needs a full HTTP parser. */
export type ReadRequest = Omit<PlainRequest, 'socket'> | 'incomplete' | 'other';

const requestLine = /^(GET|POST) (\/[!-~]*) HTTP\/1\.1\r\n(?!\r)/;
/** Values have no control characters, and no spaces around them. Only a full parser should interpret anything else. */
const plainLines = new HeaderLines(/^[A-Za-z\d-]+: (?:(?![\t ])[\t -~\x80-\xff]+(?<![\t ]))?$/);
/** Change how the rest of the connection has to be read. */
const specialHeaders: ReadonlySet<string> = new Set(['transfer-encoding', 'expect', 'upgrade', 'trailer', 'te']);
const endOfHead = Buffer.from('\r\n\r\n');

/**
 * Reads a request in the form in which gateways send nearly all of theirs: by HTTP/1.1, with a body of a stated length. `maxHeadBytes` and
 * `maxBodyBytes` are limits for its two parts; larger requests are `other`.
 */
export function readPlainRequest(bytes: Buffer, maxHeadBytes: number, maxBodyBytes: number): ReadRequest {
  const headBytes = bytes.indexOf(endOfHead) + endOfHead.length;
  if (headBytes < endOfHead.length) return bytes.length > maxHeadBytes ? 'other' : 'incomplete';
  if (headBytes > maxHeadBytes) return 'other';
  const head = bytes.toString('latin1', 0, headBytes);
  const [, method, url] = requestLine.exec(head) ?? [];
  if (method === undefined || url === undefined) return 'other';
  const headers = headersIn(head);
  if (headers === undefined) return 'other';
  const { connection = 'keep-alive', 'content-length': length = '0' } = headers;
  if (connection !== 'keep-alive' || !/^\d{1,10}$/.test(length) || Number(length) > maxBodyBytes) return 'other';
  const end = headBytes + Number(length);
  if (bytes.length < end) return 'incomplete';
  // Nobody sends the next request before the response to this one, so there is nothing to gain from reading it.
  return bytes.length > end ? 'other' : { method, url, headers, body: bytes.subarray(headBytes) };
}

/** Whether a request posts JSON as most do: without compression, and without a trace if this process records them. */
export function isUsualPost({ method, headers }: PlainRequest, recordsTraces: boolean): boolean {
  return (
    method === 'POST' &&
    headers['content-type'] === 'application/json' &&
    headers['content-encoding'] === undefined &&
    !(recordsTraces && headers[traceparentHeader] !== undefined)
  );
}

/** Returns undefined if a header is unusual, special or repeated. */
function headersIn(head: string): IncomingHttpHeaders | undefined {
  const lines = plainLines.read(head);
  if (lines === undefined) return undefined;
  const headers: Record<string, string> = {};
  for (const { name, value } of lines) {
    if (headers[name] !== undefined || specialHeaders.has(name)) return undefined;
    headers[name] = value;
  }
  return headers;
}
