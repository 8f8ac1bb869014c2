import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { serveHealth } from '@grapevine/shared/run-service/health.ts';
import { serveMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import type { Registry } from '@prometheus-io/client';

export interface OperationsSources {
  readonly registry: Registry;
  /** Additional pages by path, such as `/endpoints`. Each returns what is sent as JSON. */
  readonly reports: Readonly<Record<string, () => Promise<object>>>;
  /** Why the gateway does not respond; undefined if it does. */
  readonly failure: () => { readonly message: string } | undefined;
}

/**
 * Serves operators and probes: `/healthz` (the process runs), `/readyz` (the gateway responds), `/metrics` and the
 * reports. Keep it on loopback.
 */
export function createOperationsServer({ registry, reports, failure }: OperationsSources): Server {
  const pages: Readonly<Record<string, (request: IncomingMessage, response: ServerResponse) => void | Promise<void>>> =
    {
      '/healthz': serveHealth,
      '/readyz': (request, response) => {
        const reason = failure();
        if (reason !== undefined) throw new GrapevineError('UNAVAILABLE', reason.message);
        serveHealth(request, response);
      },
      '/metrics': (request, response) => serveMetrics(registry, request, response),
    };
  const paths = [...Object.keys(pages), ...Object.keys(reports)];
  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const page = Object.hasOwn(pages, path) ? pages[path] : undefined;
    const report = Object.hasOwn(reports, path) ? reports[path] : undefined;
    if (page !== undefined) await page(request, response);
    else if (report !== undefined) sendJson(response, await report());
    else throw new GrapevineError('NOT_FOUND', `Expected ${paths.join(', ')}.`);
  };
  return createServer((request, response) => {
    serve(request, response).catch((error: unknown) => sendProblem(request, response, error));
  });
}

function sendJson(response: ServerResponse, body: object): void {
  response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'no-store' });
  response.end(`${JSON.stringify(body)}\n`);
}
