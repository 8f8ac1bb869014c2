import type { RequestListener } from 'node:http';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { type ListeningServer, type ListenOptions, listen } from '@grapevine/shared/http/listen.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { createInternalServer } from '@grapevine/shared/http/tls-server.ts';
import { PacedRequests } from '@grapevine/shared/run-service/paced-requests.ts';
import type { Registry } from '@prometheus-io/client';

/**
 * Timeout for idle connections, in milliseconds. It must exceed the idle timeout of all callers' pools (4 s). Otherwise
 * a caller could send a request on a connection that is being closed.
 */
const keepAliveTimeoutMs = 65_000;
/** Time limit for receiving a whole request, in milliseconds. */
const requestTimeoutMs = 30_000;
/** Maximum size of the request line and headers: two consistency tokens of 1,024 origins (30 KiB each) and the rest. */
const maxHeaderBytes = 80 * 1024;

interface ApiOptions extends ListenOptions {
  /** Lets requests wait longer for CPU time; see `PacedRequests`. */
  readonly maxWaitMs?: number;
}

/** Serves a node's API on a port. With `tls`, callers need client certificates. */
export function listenForApi(
  api: RequestListener,
  { maxWaitMs, ...options }: ApiOptions,
  metrics: Registry,
  tls?: MutualTls,
): Promise<ListeningServer> {
  const limits = {
    maxHeaderSize: maxHeaderBytes,
    keepAliveTimeout: keepAliveTimeoutMs,
    requestTimeout: requestTimeoutMs,
  };
  // BFFs ask for the members to learn whether the node responds at all.
  const paced = new PacedRequests(metrics, { maxWaitMs, checks: [operations.members.path] });
  return listen(paced.watch(createInternalServer(limits, paced.before(api), tls)), options);
}
