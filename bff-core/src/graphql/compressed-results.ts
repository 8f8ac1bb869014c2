import { compress, type Encoding, encodingFor, minCompressedBytes } from '@grapevine/shared/http/compress.ts';
import type { ExecutionResult } from 'graphql';
import { isAsyncIterable, type Plugin } from 'graphql-yoga';
import { eventStream } from './accepted-types.ts';
import type { HttpContext, Transport } from './transport.ts';

/** The compressed forms of a cached response. Together they take at most one byte for each of its characters. */
export type CompressedCopies = Map<Encoding, Uint8Array<ArrayBuffer>>;

/** A result of the response cache has `copies`. They lack `extensions`, which differ between requests. */
export interface CachedResult extends ExecutionResult {
  readonly copies?: CompressedCopies | undefined;
}

/** Compresses long results, but no event streams. List it last: it must see the result as it is sent. */
export function useCompressedResults(): Plugin<Transport, HttpContext> {
  return {
    onResultProcess({ result, resultProcessor, setResultProcessor, serverContext: { req, transport } }) {
      const { resultType } = transport;
      if (req.headers['accept-encoding'] === undefined || resultType === eventStream) return;
      if (resultProcessor === undefined || Array.isArray(result) || isAsyncIterable(result)) return;
      const { copies: all, extensions }: CachedResult = result;
      const copies = extensions === undefined ? all : undefined;
      setResultProcessor(async (sent, fetchAPI, type) => {
        const response = await resultProcessor(sent, fetchAPI, type);
        const { headers } = response;
        const encoding = Number(headers.get('content-length')) < minCompressedBytes ? undefined : encodingFor(req);
        if (encoding === undefined) return response;
        const body = copies?.get(encoding) ?? (await compressAndKeep(await response.text(), encoding, copies));
        headers.set('content-encoding', encoding);
        headers.set('content-length', String(body.length));
        headers.set('vary', 'Accept-Encoding');
        return new fetchAPI.Response(body, { status: response.status, headers });
      }, resultType);
    },
  };
}

async function compressAndKeep(text: string, encoding: Encoding, copies: CompressedCopies | undefined) {
  const body = await compress(text, encoding);
  const bytes = copies?.values().reduce((sum, copy) => sum + copy.length, body.length) ?? 0;
  // A copy of its own, because the result of zlib is a view of a larger buffer.
  if (bytes <= text.length) copies?.set(encoding, new Uint8Array(body));
  return body;
}
