/** Sends one request exactly as it is written, and finds out what the server did. */
import { type Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import type { WrittenRequest } from './cases/requests.ts';
import type { RealServer } from './servers/real-server.ts';
import { type Path, pathsBelow, type Resource, segmentsOf } from './site-map.ts';

export interface Outcome {
  readonly request: WrittenRequest;
  /** Undefined if there was no complete response. */
  readonly status: number | undefined;
  /** False for the gateway's own responses, and for requests that a server cannot even parse. */
  readonly isFromServer: boolean;
  /** Whether the rules of a route or a block have refused it. A path without a route gets another kind of 404. */
  readonly isRefusedByRule?: boolean;
  readonly routeName?: string | undefined;
  readonly served?: Resource | undefined;
  /** What lies below the served folder, if the server got a PROPFIND without a limit to its depth. */
  readonly listed?: readonly Resource[] | undefined;
  /** What the server wrote besides the resource that it served: the target of a COPY or MOVE. */
  readonly written?: Resource | undefined;
  /** The first line of a request for which the server took the body. */
  readonly servedFromBody?: string | undefined;
  readonly user?: string | undefined;
  readonly allowedOrigin?: string | undefined;
}

/** After this long without a response, there will not be one. */
const timeoutMs = 30_000;
const writingMethods = ['PUT', 'DELETE', 'MKCOL', 'COPY', 'MOVE'];
/** Any other `Depth`, or none, means all levels (RFC 4918, section 9.1). Guards do not hide the first level. */
const limitedDepths: readonly unknown[] = ['0', '1'];

export async function exchange(
  port: number,
  agent: Agent,
  server: RealServer,
  request: WrittenRequest,
): Promise<Outcome> {
  const response = await send(port, agent, request);
  const header = (name: string): string | undefined => response?.headers[name]?.toString();
  const status = response?.statusCode;
  const [site, method] = [header('x-served-site'), header('x-served-method')];
  if (status === undefined || site === undefined || method === undefined) {
    const isFixedResponse = header('content-type')?.startsWith('text/plain') === true;
    return {
      request,
      status,
      isFromServer: false,
      isRefusedByRule: status === 401 || status === 403 || isFixedResponse,
    };
  }
  const reported = (name: string): Path | undefined => {
    const text = header(name);
    return text === undefined || status >= 300 ? undefined : segmentsOf(text);
  };
  const path = reported('x-served-path');
  // Even a request that fails may have changed files.
  const changed = writingMethods.includes(method) ? server.folder?.undoChanges(site, path) : undefined;
  const target = changed ?? reported('x-served-destination');
  const isDeepListing = method === 'PROPFIND' && !limitedDepths.includes(header('x-served-depth'));
  return {
    request,
    status,
    isFromServer: true,
    routeName: header('x-served-route'),
    served: path && { site, path, method },
    listed: path && isDeepListing ? pathsBelow(path).map((member) => ({ site, path: member, method })) : undefined,
    written: target && { site, path: target, method },
    servedFromBody: header('x-served-from-body'),
    user: header('x-served-user'),
    allowedOrigin: header('access-control-allow-origin'),
  };
}

function send(port: number, agent: Agent, written: WrittenRequest): Promise<IncomingMessage | undefined> {
  const { method, target, headers, body } = written;
  return new Promise((resolve) => {
    const options = { host: '127.0.0.1', port, agent, method, path: target, headers, setHost: false };
    const request = httpRequest({ ...options, timeout: timeoutMs }, (response) => {
      response.once('close', () => resolve(response.complete ? response : undefined)).resume();
    });
    request.once('timeout', () => request.destroy());
    request.on('error', () => resolve(undefined));
    request.end(body ?? (method === 'PUT' ? 'new content' : undefined));
  });
}
