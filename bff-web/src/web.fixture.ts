/** Starts the service for tests, with a cluster of real nodes in memory. */

import { timeCalls } from '@grapevine/bff-core/cluster-client/nodes/call-metrics.ts';
import type { TopicChanges } from '@grapevine/bff-core/cluster-client/streams/topic-changes.ts';
import { FairClusterClient } from '@grapevine/bff-core/quotas/fair-cluster-client.ts';
import { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { type Config, configSchema } from '@grapevine/shared/config/schema.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { type Identity, IdentitySigner, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { createMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import { presenceOf } from '@grapevine/test/fixtures/bff-parts.ts';
import { type FrontedCluster, startFrontedCluster } from '@grapevine/test/fixtures/nodes/fronted-cluster.ts';
import { patientClock } from '@grapevine/test/fixtures/patient-clock.ts';
import { patientWaitMs } from '@grapevine/test/fixtures/patient-wait.ts';
import { graphqlPath } from './graphql/yoga.ts';
import { FigureRing } from './metric-history/figures.ts';
import { GatewayMetrics } from './metric-history/gateway-metrics.ts';
import { startWebServer } from './server.ts';

const edgeKeys = fixedKey(new Uint8Array(32).fill(1));
const nodeKeys = fixedKey(new Uint8Array(32).fill(2));

export interface GraphResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly data: Record<string, unknown> | null | undefined;
  readonly errors: readonly GraphErrorJson[];
}

export interface GraphErrorJson {
  readonly message: string;
  readonly path?: readonly (string | number)[];
  readonly extensions: { readonly code: string; readonly retryAfter?: number };
}

export interface WebUnderTest {
  readonly cluster: FrontedCluster;
  /** Changes of topics that the client has received. */
  readonly changes: TopicChanges;
  /** Returns the number of open subscriptions to messages and erasures. */
  subscribers(): number;
  /** Statistics for the console's charts. */
  readonly figures: FigureRing;
  readonly url: string;
  /** Lines that the service logged, parsed. */
  readonly logged: readonly Record<string, unknown>[];
  /** Executes a document as `identity`, by default with all scopes. */
  graph(query: string, variables?: Record<string, unknown>, identity?: Partial<Identity>): Promise<GraphResponse>;
  /** Sends a request to the GraphQL URL. It has no identity unless `headers` contain one. */
  request(init: RequestInit & { readonly query?: string }): Promise<Response>;
  /** Returns an identity header like that of the gateway. */
  identity(identity?: Partial<Identity>): Record<string, string>;
  stop(): Promise<void>;
}

export async function startWeb(
  nodes = 3,
  config: Partial<Config['bffWeb']> & { readonly seeds?: string[] } = {},
  endUsers: Partial<Config['endUsers']> = {},
): Promise<WebUnderTest> {
  const cluster = await startFrontedCluster(nodes, nodeKeys);
  const logged: Record<string, unknown>[] = [];
  const registry = createMetrics('bff-web', 'test');
  const limited = new LimitedPrincipals(registry, systemClock);
  const quotas = new Quotas({ ...configSchema.parse({}).endUsers, ...endUsers }, limited, systemClock);
  const clientClock = patientClock();
  const client = new FairClusterClient({
    quotas,
    name: 'bff-web',
    seeds: config.seeds ?? cluster.seeds,
    signer: new IdentitySigner(nodeKeys, 'node', systemClock),
    clock: clientClock,
    random: new SeededRandom(1),
    requestTimeoutMs: config.requestTimeoutMs ?? 30_000,
    onAttempt: timeCalls(registry),
  });
  // Keeps the stream open, so that tests can wait for it.
  const changes = client.followChanges(3_600_000);
  changes.need();
  const presence = presenceOf(client, registry);
  const figures = new FigureRing();
  const destination = { write: (line: string) => logged.push(JSON.parse(line)) };
  const http = await startWebServer(
    {
      cluster: client,
      presence,
      quotas,
      figures,
      checkProcesses: async () => [],
      checkHosts: async () => ({
        certificates: [],
        observer: 'test',
        silences: [],
        rejectedFiles: [],
        differences: [],
        unchecked: [],
        notes: [],
      }),
      gateways: new GatewayMetrics(() => [], systemClock),
      changes,
      verifier: new IdentityVerifier(edgeKeys, 'bff', systemClock),
      clock: systemClock,
      logger: createLogger({ name: 'bff-web', level: 'info', destination }),
      registry,
      maxWaitMs: patientWaitMs,
      config: { ...configSchema.parse({}).bffWeb, port: 0, ...config },
    },
    'bff-web',
  );
  const signer = new IdentitySigner(edgeKeys, 'bff', systemClock);
  const identity = ({ subject = 'ada', scopes: granted = scopes }: Partial<Identity> = {}) => ({
    [identityHeader]: signer.sign({ subject, scopes: granted }),
  });
  const request: WebUnderTest['request'] = ({ query = '', ...init }) => fetch(http.url + graphqlPath + query, init);
  return {
    cluster,
    changes,
    subscribers: () => Object.values(client.feeds.counts()).reduce((sum, count) => sum + count),
    figures,
    url: http.url,
    logged,
    identity,
    request,
    async graph(query, variables = {}, who = {}) {
      const accept = 'application/graphql-response+json';
      const headers = { 'content-type': 'application/json', accept, ...identity(who) };
      const response = await request({ method: 'POST', headers, body: JSON.stringify({ query, variables }) });
      const { data, errors = [] } = (await response.json()) as Partial<GraphResponse>;
      return { status: response.status, headers: response.headers, data, errors };
    },
    async stop() {
      await http.stop();
      await changes.stop();
      await presence.stop();
      await client.stop();
      clientClock.close();
      await cluster.stop();
    },
  };
}
