/** Starts the service for tests, with a cluster of real nodes in memory. */

import { type Client, createClient, type Interceptor, type Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { endUsersSchema } from '@grapevine/shared/config/end-users-schema.ts';
import { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { type BffParts, startBffParts } from '@grapevine/test/fixtures/bff-parts.ts';
import { patientWaitMs } from '@grapevine/test/fixtures/patient-wait.ts';
import { Messages } from './generated/grapevine/v1/messages_pb.ts';
import { createRpcServer, type ServerLimits } from './server.ts';

interface TransportOptions {
  readonly baseUrl: string;
  readonly interceptors: Interceptor[];
}

export const maxRequestBytes = 512 * 1024;

const transports = {
  connect: (options) => createConnectTransport({ ...options, httpVersion: '1.1' }),
  'connect over HTTP/2': (options) => createConnectTransport({ ...options, httpVersion: '2' }),
  'gRPC-Web': (options) => createGrpcWebTransport({ ...options, httpVersion: '1.1' }),
  gRPC: (options) => createGrpcTransport(options),
} as const satisfies Record<string, (options: TransportOptions) => Transport>;
export type Protocol = keyof typeof transports;
export const protocols = Object.keys(transports) as readonly Protocol[];

export interface ServiceUnderTest extends BffParts {
  readonly url: string;
  /** Returns a transport for a caller; by default with all scopes. */
  transport(protocol?: Protocol, identity?: Partial<Identity>): Transport;
  /** Tells streams that the service stops. */
  close(): void;
  messages(protocol?: Protocol, identity?: Partial<Identity>): Client<typeof Messages>;
}

export async function startServiceUnderTest(
  nodes = 3,
  limits: Partial<ServerLimits> = {},
  maxWaitMs = patientWaitMs,
): Promise<ServiceUnderTest> {
  const parts = await startBffParts('bff-service', nodes);
  const closing = new AbortController();
  const { server, drain } = createRpcServer({
    ...parts,
    maxWaitMs,
    logger: parts.log,
    cluster: parts.client,
    quotas: new Quotas(endUsersSchema.parse({}), new LimitedPrincipals(parts.registry, parts.clock), parts.clock),
    random: new SeededRandom(1),
    limits: { maxRequestBytes, heartbeatMs: 100, slowReaderMs: 2_000, requestTimeoutMs: 30_000, ...limits },
    closing: closing.signal,
  });
  const http = await listen(server, {
    name: 'bff-service',
    host: '127.0.0.1',
    port: 0,
    portFlag: '-',
    drainMs: 0,
    endStreams: drain,
  });
  const transport: ServiceUnderTest['transport'] = (protocol = 'connect', identity = {}) => {
    const authenticate: Interceptor = (next) => (request) => {
      for (const [name, value] of Object.entries(parts.identity(identity))) request.header.set(name, value);
      return next(request);
    };
    return transports[protocol]({ baseUrl: http.url, interceptors: [authenticate] });
  };
  return {
    ...parts,
    url: http.url,
    transport,
    messages: (protocol, identity) => createClient(Messages, transport(protocol, identity)),
    close: () => closing.abort(),
    async stop() {
      await http.stop();
      await parts.stop();
    },
  };
}
