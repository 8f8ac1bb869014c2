import { compress, encodingFor, minCompressedBytes } from '@grapevine/shared/http/compress.ts';
import type { ExecutionResult } from 'graphql';
import { isAsyncIterable, type Plugin } from 'graphql-yoga';
import type { CompressedCopies } from '../page-cache/compressed-copies.ts';
import { eventStream } from './accepted-types.ts';
import type { HttpContext, Transport } from './transport.ts';

/** Only a result from the response cache has `copies`, which are its compressed forms. */
export interface CachedResult extends ExecutionResult {
  readonly copies?: CompressedCopies | undefined;
}

/**
 * Compresses long results, but no event streams. List this plugin last, because it must see the result as it is sent.
 */
export function useCompressedResults(): Plugin<Transport, HttpContext> {
  return {
    onResultProcess({ result, resultProcessor, setResultProcessor, serverContext: { req, transport } }) {
      const { resultType } = transport;
      if (req.headers['accept-encoding'] === undefined || resultType === eventStream) return;
      if (resultProcessor === undefined || Array.isArray(result) || isAsyncIterable(result)) return;
      const { copies }: CachedResult = result;
      setResultProcessor(async (sent, fetchAPI, type) => {
        const response = await resultProcessor(sent, fetchAPI, type);
        const { headers } = response;
        const encoding = Number(headers.get('content-length')) < minCompressedBytes ? undefined : encodingFor(req);
        if (encoding === undefined) return response;
        const text = await response.text();
        const body = await (copies?.compress(text, encoding) ?? compress(text, encoding));
        headers.set('content-encoding', encoding);
        headers.set('content-length', String(body.length));
        headers.set('vary', 'Accept-Encoding');
        return new fetchAPI.Response(body, { status: response.status, headers });
      }, resultType);
    },
  };
}
