/**
 * The part of `fetch` that the client library uses, on Node's HTTP client. Node's own `fetch` takes almost twice the
 * CPU time for a request.
 */
import type { IncomingMessage } from 'node:http';
import type { FetchInit, FetchResponse } from '../../client/src/transport/json-request.ts';

/** Some firewalls refuse requests without a user agent. */
const defaultHeaders = { 'accept-encoding': 'gzip', 'user-agent': 'node' };

/**
 * Whether `nodeFetch` is the better choice. Bun and Deno load the same file and have a fast `fetch`; Node before 22.3
 * cannot load its modules on demand.
 */
export const prefersNodeFetch =
  globalThis.navigator?.userAgent?.startsWith('Node.js') === true && 'getBuiltinModule' in process;

/**
 * Sends a request with the global agent, which keeps connections open and has the settings for proxies and
 * certificates. Follows no redirects.
 */
export function nodeFetch(url: string, { method, headers, body, signal }: FetchInit): Promise<FetchResponse> {
  const { request } = url.startsWith('https:')
    ? process.getBuiltinModule('node:https')
    : process.getBuiltinModule('node:http');
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    // Without it, Node would send the body of a DELETE without any framing.
    const length = body === undefined ? {} : { 'content-length': Buffer.byteLength(body) };
    const options = { method, headers: { ...defaultHeaders, ...headers, ...length } };
    const outgoing = request(url, options, (incoming) => resolve(responseOf(incoming)));
    outgoing.on('error', reject).end(body);
    signal.addEventListener('abort', () => outgoing.destroy(signal.reason));
  });
}

function responseOf(incoming: IncomingMessage): FetchResponse {
  const { statusCode: status = 0, headers } = incoming;
  return {
    status,
    ok: status >= 200 && status < 300,
    headers: { get: (name) => headers[name]?.toString() ?? null },
    text: (onProgress) => textOf(incoming, onProgress),
  };
}

function textOf(incoming: IncomingMessage, onProgress: () => void): Promise<string> {
  return new Promise((resolve, reject) => {
    if (incoming.errored !== null) throw incoming.errored;
    const isCompressed = incoming.headers['content-encoding'] === 'gzip';
    const body = isCompressed ? incoming.pipe(process.getBuiltinModule('node:zlib').createGunzip()) : incoming;
    const chunks: Buffer[] = [];
    incoming.on('error', reject);
    incoming.on('data', onProgress);
    body.on('error', reject);
    body.on('data', (chunk: Buffer) => chunks.push(chunk));
    body.on('end', () => resolve(Buffer.concat(chunks).toString()));
  });
}
