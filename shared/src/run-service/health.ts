import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Registry } from '@prometheus-io/client';
import { filesHeader, padding, paddingHeader } from '../contracts/cluster/health-headers.ts';
import type { Connectivity } from '../contracts/edge/connectivity.ts';
import { identityHeader } from '../contracts/headers.ts';
import { fileInventory } from '../files/file-inventory.ts';
import type { FileReport } from '../files/file-report.ts';
import type { IdentityVerifier } from '../identity/identity.ts';
import { verifyGateway } from '../identity/verify-gateway.ts';
import { release } from '../process/release.ts';
import { serveMetrics } from '../telemetry/metrics.ts';

/**
 * Time after which the connection of bff-web's padded health checks is closed. The next check then needs a new TLS
 * handshake, which tests the current certificates. A handshake for every check would burden a busy host.
 */
const checkedConnectionMs = 60_000;
const firstCheckMs = new WeakMap<object, number>();

/** Serves `/healthz`: the process runs, and this is its release. */
export function serveHealth(request: IncomingMessage, response: ServerResponse): void {
  serveHealthWith(() => fileInventory.report(), request, response);
}

/** Serves `/healthz` for a process whose files are read by other processes, such as its workers. */
export function serveHealthWith(
  files: () => Promise<FileReport>,
  { headers, socket }: IncomingMessage,
  response: ServerResponse,
): void {
  if (filesHeader in headers) {
    files()
      .then((report) => sendHealth(response, { report }))
      .catch(() => response.destroy());
  } else if (paddingHeader in headers) {
    const nowMs = performance.now();
    if (nowMs - firstCheckMs.getOrInsert(socket, nowMs) > checkedConnectionMs) response.shouldKeepAlive = false;
    sendHealth(response, { padding });
  } else {
    sendHealth(response, {});
  }
}

function sendHealth(response: ServerResponse, more: object): void {
  const body = `${JSON.stringify({ status: 'ok', ...release(), ...more })}\n`;
  response.writeHead(200, {
    'content-type': 'application/json',
    // Gateways read the release only from a response that states its length.
    'content-length': Buffer.byteLength(body),
    'cache-control': 'no-store',
  });
  response.end(body);
}

export interface ProbeSources {
  readonly cluster: { requireReachable(): Promise<Connectivity> };
  readonly verifier: IdentityVerifier;
  readonly registry: Registry;
}

type Probe = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/**
 * Returns the handlers of a BFF's `/healthz`, `/readyz` (a node is reachable) and `/metrics`, by path. These paths need
 * no authentication; no built-in route of the gateway leads to them. The gateway sends an identity to `/readyz` to
 * check whether the BFF accepts its signatures.
 */
export function bffProbes({ cluster, verifier, registry }: ProbeSources): ReadonlyMap<string, Probe> {
  const serveReadiness: Probe = async (request, response) => {
    if (request.headers[identityHeader] !== undefined) verifyGateway(verifier, request);
    sendHealth(response, { nodes: await cluster.requireReachable() });
  };
  return new Map<string, Probe>([
    ['/healthz', async (request, response) => serveHealth(request, response)],
    ['/readyz', serveReadiness],
    ['/metrics', (request, response) => serveMetrics(registry, request, response)],
  ]);
}
