import type { IncomingHttpHeaders } from 'node:http';
import type { Transform } from 'node:stream';
import {
  createCompressor,
  type Encoding,
  encodingFor,
  isCompressible,
  minCompressedBytes,
} from '@grapevine/shared/http/compress.ts';
import type { EdgeRequest } from '../../request/request-context.ts';
import { hasRpcMessages } from '../../rpc/rpc-protocol.ts';
import { isEventStream } from '../engines/attempt.ts';
import { isWebSocket, type ResponseStream, type UpstreamResponse } from '../engines/upstream-response.ts';
import { confirmedTag, encodedTag } from './encoded-tags.ts';

/** The headers of RFC 9530 and their predecessors. Compression would make these digests wrong. */
const digests = ['content-digest', 'repr-digest', 'digest', 'content-md5'];

/**
 * Returns the response in the encoding that the client prefers, if the response may be changed and benefits from
 * compression. Returns the same object if no client would get the response compressed.
 */
export function compressed(response: UpstreamResponse, request: EdgeRequest): UpstreamResponse {
  const { status, headers, body } = response;
  if (isWebSocket(body) || mustStayUnchanged(headers)) return response;
  if (status === 304) return { ...response, headers: confirmingHeaders(headers, request) };
  if ((status !== 200 && status !== 206) || !isCompressible(headers['content-type'])) return response;
  const encoding = status === 200 && !isShort(response, request) ? wantedEncoding(request) : undefined;
  if (encoding === undefined) return { ...response, headers: withVary(headers) };
  return {
    status,
    headers: encodedHeaders(headers, encoding),
    body: request.method === 'HEAD' ? body : through(createCompressor(encoding), body, response.trailers, request),
  };
}

/** Returns the encoding that the client wants from the gateway; undefined for none. */
export function wantedEncoding(request: EdgeRequest): Encoding | undefined {
  return forbidsTransform(request.headers) ? undefined : encodingFor(request);
}

function forbidsTransform(headers: IncomingHttpHeaders): boolean {
  return /no-transform/i.test(headers['cache-control'] ?? '');
}

function mustStayUnchanged(headers: IncomingHttpHeaders): boolean {
  // A download needs its length to show progress, and its ranges to resume.
  const isDownload = /^attachment\b/i.test(headers['content-disposition'] ?? '');
  const isEncoded = headers['content-encoding'] !== undefined;
  const hasDigest = digests.some((name) => headers[name] !== undefined);
  return (
    isDownload ||
    isEncoded ||
    hasDigest ||
    forbidsTransform(headers) ||
    isEventStream(headers) ||
    hasRpcMessages(headers)
  );
}

/** A body of unknown length is treated as long. */
function isShort({ headers, body }: UpstreamResponse, { method }: EdgeRequest): boolean {
  const bytes = Buffer.isBuffer(body) && method !== 'HEAD' ? body.length : headers['content-length'];
  return bytes !== undefined && Number(bytes) < minCompressedBytes;
}

function withVary(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return { ...headers, vary: [headers.vary ?? [], 'accept-encoding'].flat().join(', ') };
}

function encodedHeaders(headers: IncomingHttpHeaders, encoding: Encoding): IncomingHttpHeaders {
  // The length, the ranges and the tag of the upstream describe the plain bytes.
  const { 'content-length': _length, 'accept-ranges': _ranges, etag, ...others } = withVary(headers);
  return { ...others, 'content-encoding': encoding, etag: etag && encodedTag(etag, encoding) };
}

/**
 * The headers of a 304 replace the headers that the client has stored, so the 304 needs the same `Vary` and the same
 * tag.
 */
function confirmingHeaders(headers: IncomingHttpHeaders, request: EdgeRequest): IncomingHttpHeaders {
  const encoding = wantedEncoding(request);
  if (encoding === undefined || headers.etag === undefined) return withVary(headers);
  return { ...withVary(headers), etag: confirmedTag(headers.etag, encoding, request.context.originalIfNoneMatch) };
}

function withoutDigests(trailers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(trailers).filter(([name]) => !digests.includes(name)));
}

function through(
  compressor: Transform,
  body: Buffer | ResponseStream,
  trailersOfWhole: IncomingHttpHeaders | undefined,
  { context }: EdgeRequest,
): ResponseStream {
  let trailers = trailersOfWhole;
  context.onFinished.push(() => compressor.destroy());
  return {
    pipeTo(reader) {
      compressor.on('data', (chunk: Buffer) => reader.write(chunk) || compressor.pause());
      compressor.on('end', () => reader.end(trailers && withoutDigests(trailers))).on('error', () => reader.abort());
      if (Buffer.isBuffer(body)) return void compressor.end(body);
      compressor.on('drain', () => body.resume());
      body.pipeTo({
        write: (chunk) => compressor.write(chunk),
        end(trailersOfStream) {
          trailers = trailersOfStream;
          compressor.end();
        },
        abort: () => reader.abort(),
      });
    },
    resume: () => compressor.resume(),
    cancel: () => Buffer.isBuffer(body) || body.cancel(),
  };
}
