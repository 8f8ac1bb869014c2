import type { ServerResponse } from 'node:http';
import type { BffRequest } from '@grapevine/bff-core/http/bff-server.ts';
import { clientHas, etagOf } from '@grapevine/bff-core/http/etag.ts';
import type { SerializedBody } from '@grapevine/bff-core/page-cache/cached-text.ts';
import type { CompressedCopies } from '@grapevine/bff-core/page-cache/compressed-copies.ts';
import { compress, encodingFor, minCompressedBytes } from '@grapevine/shared/http/compress.ts';
import { clientCacheHeaders } from './cache-headers.ts';

/** Names are in lower case. */
type Headers = Readonly<Record<string, string>>;

/** What a handler returns. The default status is 200. */
export type Reply<Body> =
  | {
      readonly status?: 200 | 201 | 202;
      readonly headers?: Headers;
      readonly body: Body;
      readonly serialized?: SerializedBody;
    }
  | { readonly status: 204 | 304; readonly headers?: Headers; readonly body?: never; readonly serialized?: never };

/** Sends a reply with its body as JSON. */
export async function sendReply(request: BffRequest, response: ServerResponse, reply: Reply<unknown>): Promise<void> {
  const { status = 200, body, serialized } = reply;
  const headers = { ...clientCacheHeaders, ...reply.headers };
  if (body === undefined) {
    response.writeHead(status, headers).end();
    return;
  }
  const text = serialized?.text ?? JSON.stringify(body);
  await sendText(request, response, { status, headers, type: 'application/json', text, copies: serialized?.copies });
}

export interface TextResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly type: string;
  readonly text: string;
  readonly copies?: CompressedCopies | undefined;
}

/**
 * Sends a text, or 304 to a read that already has it. Without an ETag in `headers`, the response gets a weak ETag,
 * which holds for all encodings.
 */
export async function sendText(
  request: BffRequest,
  response: ServerResponse,
  { status, headers, type, text, copies }: TextResponse,
): Promise<void> {
  const etag = headers['etag'] ?? `W/${etagOf(text)}`;
  if ((request.method === 'GET' || request.method === 'HEAD') && clientHas(request, etag)) {
    response.writeHead(304, { ...headers, etag }).end();
    return;
  }
  const encoding = Buffer.byteLength(text) < minCompressedBytes ? undefined : encodingFor(request);
  const body = encoding === undefined ? text : await (copies?.compress(text, encoding) ?? compress(text, encoding));
  if (encoding !== undefined) response.setHeader('content-encoding', encoding);
  const content = { 'content-type': `${type}; charset=utf-8`, 'content-length': Buffer.byteLength(body) };
  response.writeHead(status, { ...headers, etag, ...content }).end(body);
}

/**
 * Returns a `Link` to the next page (RFC 8288): the URL of this request with `parameter` set to `cursor`. The last page
 * has none.
 */
export function nextLink(
  { originalUrl }: Pick<BffRequest, 'originalUrl'>,
  parameter: string,
  cursor: string | null,
): Headers {
  if (cursor === null) return {};
  const [path = ''] = originalUrl.split('?', 1);
  const query = new URLSearchParams(originalUrl.slice(path.length));
  query.set(parameter, cursor);
  return { link: `<${path}?${query.toString()}>; rel="next"` };
}
