import type { RequestListener } from 'node:http';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { type ListeningServer, type ListenOptions, listen } from '@grapevine/shared/http/listen.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { createInternalServer } from '@grapevine/shared/http/tls-server.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { RequestPacer } from './request-pacer.ts';

/**
 * Timeout for idle connections, in milliseconds. It must exceed that of all callers' pools (4 s). Otherwise a caller
 * could send a request on a connection that is being closed.
 */
const keepAliveTimeoutMs = 65_000;
/** Time limit for receiving a whole request, in milliseconds. */
const requestTimeoutMs = 30_000;
/** Maximum size of the request line and headers: two consistency tokens of 1,024 origins (30 KiB each) and the rest. */
const maxHeaderBytes = 80 * 1024;
/** These ask whether the node responds at all, so they do not wait for other requests. */
const checks: ReadonlySet<string | undefined> = new Set(['/healthz', '/readyz', operations.members.path]);

/** Serves a node's API on a port. With `tls`, callers need client certificates. */
export function listenForApi(api: RequestListener, options: ListenOptions, tls?: MutualTls): Promise<ListeningServer> {
  const limits = {
    maxHeaderSize: maxHeaderBytes,
    keepAliveTimeout: keepAliveTimeoutMs,
    requestTimeout: requestTimeoutMs,
  };
  const pacer = new RequestPacer(systemClock);
  const paced: RequestListener = (request, response) => {
    // Node stops reading from a caller that pipelines only when its responses pile up, so these requests must not wait.
    const isPipelined = response.socket === null;
    if (isPipelined || checks.has(request.url)) return api(request, response);
    pacer.admit(() => {
      // The caller may have given up meanwhile, and a handler would then wait in vain for the connection to close.
      if (request.socket.writable) api(request, response);
    });
  };
  const server = createInternalServer(limits, paced, tls);
  server.on('connection', () => pacer.connectionAccepted());
  return listen(server, options);
}
