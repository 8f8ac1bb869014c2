import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { identityHeader } from '../contracts/headers.ts';

/**
 * Time until a half-closed client that waits for its response gets a first interim response. If the client has
 * disconnected, the second interim response fails; there is no other way to tell the two cases apart. Most responses
 * are faster, so simple clients rarely get interim responses.
 */
const firstProbeMs = 1_000;
/**
 * Simple clients close their side within this time after their request. A client that closes later has most likely
 * disconnected.
 */
const promptMs = 300;
/**
 * Time until the first probe of a client that has closed its side later. Without an early probe, a worker that has
 * disconnected would get the next job.
 */
const lateProbeMs = 2;
/**
 * Longest time between two probes. A response that sends no data for this long is aborted: most likely, the client has
 * left a stream.
 */
const longestProbeMs = 2_000;

/** Options of Node's servers that are missing in Node's types. */
interface HalfOpenOptions {
  allowHalfOpen: boolean;
  httpAllowHalfOpen: boolean;
}

/**
 * Makes `server` respond to clients that close their side of the connection after a complete request (RFC 9112 section
 * 9.6). A client that has disconnected completely looks the same at first; its request is aborted within a few seconds.
 */
export function supportHalfClose(server: Server): void {
  const options: HalfOpenOptions = { allowHalfOpen: true, httpAllowHalfOpen: true };
  Object.assign(server, options);
  if (server instanceof TlsServer) {
    // Without this listener, the connection of a client that disconnects during the handshake would stay open until the
    // handshake times out.
    server.prependListener('connection', (socket: Socket) => {
      socket.allowHalfOpen = false;
    });
    server.on('secureConnection', (socket) => {
      socket.allowHalfOpen = true;
    });
  }
  const latest = new WeakMap<Socket, LatestRequest>();
  server.on('request', ({ socket }, response) => {
    if (!latest.has(socket)) socket.once('end', () => probe(socket, latest.get(socket)));
    latest.set(socket, { response, startedMs: Date.now() });
  });
}

interface LatestRequest {
  readonly response: ServerResponse;
  readonly startedMs: number;
}

function probe(socket: Socket, latest: LatestRequest | undefined): void {
  if (latest === undefined || latest.response.closed) return;
  const { response, startedMs } = latest;
  // Gateways and BFFs never half-close, so this caller has aborted its request.
  if (response.req.headers[identityHeader] !== undefined) {
    socket.destroy();
    return;
  }
  let timer: NodeJS.Timeout | undefined;
  const probeAfter = (ms: number): void => {
    const { bytesWritten } = socket;
    timer = setTimeout(() => {
      const isSilent = socket.bytesWritten === bytesWritten && socket.writableLength === 0;
      if (response.headersSent && isSilent && ms === longestProbeMs) {
        socket.destroy();
        return;
      }
      // HTTP/1.0 has no interim responses (RFC 9110 section 15.2).
      if (!response.headersSent && response.req.httpVersionMinor > 0) response.writeContinue();
      probeAfter(Math.min(2 * ms, longestProbeMs));
    }, ms);
  };
  probeAfter(Date.now() - startedMs < promptMs ? firstProbeMs : lateProbeMs);
  response.once('close', () => clearTimeout(timer));
}
