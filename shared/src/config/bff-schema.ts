import { z } from 'zod';
import { baseUrl, file, host, intBetween, largestRequestBytes, port, tls } from './fields.ts';
import { dnsName, dnsQuestion } from './registry-schema.ts';

export const defaultLingerMs = 10;

const bff = (defaultPort: number) => ({
  host: host.prefault('127.0.0.1').describe('Address to listen on; 0.0.0.0 or :: for all addresses.'),
  port: port.default(defaultPort).describe('Port of the API, health checks and metrics.'),
  tls: tls.describe(
    'Serves HTTPS only, and the API only to gateways with a certificate from an authority in `caFile`; set `gateway.upstreamTls` as well. The files are reloaded when they change.',
  ),
  seeds: z
    .array(baseUrl)
    .max(1_024)
    .default(['http://127.0.0.1:7101'])
    .describe('HTTP base URLs of some nodes; the others are discovered through them.'),
  nodeTls: tls.describe('Certificates for calls to nodes, as in `node.tls`; required if nodes use TLS.'),
  requestTimeoutMs: intBetween(100, 120_000)
    .default(10_000)
    .describe('Timeout of one call to the cluster in milliseconds, including retries.'),
  lingerMs: intBetween(0, 50)
    .default(defaultLingerMs)
    .describe(
      'Longest time in milliseconds for which a publish waits for those of other callers, to share a request with them. The first one after a pause does not wait. Higher: less CPU time for each message, and more latency.',
    ),
  maxSubscriptions: intBetween(1, 10_000_000)
    .default(250_000)
    .describe(
      'Maximum subscriptions and long polls; further ones get OVERLOADED. One principal gets nine tenths. Higher: each takes a few KB.',
    ),
  maxRequestBytes: intBetween(1_024, 64 * 1024 * 1024)
    .default(largestRequestBytes)
    .describe('Largest request body in bytes; larger ones get 413.'),
});

const slowReaderMs = intBetween(1_000, 600_000)
  .default(20_000)
  .describe(
    'Milliseconds that a subscriber may take to read one event; after that, its subscription ends with SLOW_READER. Higher: a slow subscriber occupies a few MiB of this service’s memory for longer.',
  );

/** The most gateways whose metrics bff-web reads, because it reads the metrics of all gateways every few seconds. */
export const maxGateways = 32;

const gatewaysInDns = z.strictObject({
  ...dnsQuestion,
  name: dnsName.describe('A DNS name with an A record for each gateway.'),
  port: port.min(1).describe('Port of their admin listeners.'),
});

export const bffWeb = z
  .strictObject({
    ...bff(8_081),
    mode: z
      .enum(['development', 'production'])
      .default('development')
      .describe('development enables GraphiQL and introspection.'),
    maxDepth: intBetween(2, 100).default(12).describe('Maximum nesting depth of a GraphQL document.'),
    maxAliases: intBetween(1, 1_000).default(30).describe('Maximum number of aliases in a GraphQL document.'),
    maxTokens: intBetween(100, 100_000)
      .default(2_000)
      .describe('Maximum number of lexical tokens in a GraphQL document.'),
    maxCost: intBetween(10, 1_000_000)
      .default(5_000)
      .describe('Maximum cost of a GraphQL document; one field of one item costs 1.'),
    maxResponseBytes: intBetween(1024 * 1024, 256 * 1024 * 1024)
      .default(64 * 1024 * 1024)
      .describe(
        'Largest response to a query or mutation in bytes; end users get at most 8 MiB. Higher: a response takes about three times its size in memory.',
      ),
    gatewayMetrics: z
      .union([baseUrl, z.array(baseUrl).max(maxGateways), gatewaysInDns])
      .optional()
      .describe(
        'Metrics endpoint of the gateway, such as http://127.0.0.1:9080/metrics, a list with one for each gateway, or a DNS name of their admin listeners. The console then shows charts of the last 15 minutes; without it, only data of the nodes. Default: the gateways in `processesFile`.',
      ),
    processesFile: file
      .optional()
      .describe(
        'JSON file of `grapevine init` that lists the processes of all hosts. `grapevine status` and the console name those that do not respond. It is reloaded when it changes.',
      ),
    persistedOperationsFile: file
      .optional()
      .describe(
        'JSON file that maps SHA-256 hashes to GraphQL documents. Clients may send the hash instead of the document. Read at startup.',
      ),
    persistedOnly: z
      .boolean()
      .default(false)
      .describe(
        'Whether only documents in persistedOperationsFile and those of the client library are executed. All others are rejected with OPERATION_NOT_ALLOWED.',
      ),
    maxSubscriptionsPerSocket: intBetween(100, 10_000)
      .default(100)
      .describe(
        'Maximum subscriptions of one WebSocket; further ones get BAD_REQUEST. Each takes a few KB. The client library needs 100.',
      ),
    slowReaderMs,
  })
  .prefault({})
  .describe('The BFF with the GraphQL API and the console: `grapevine bff-web`.');

export const bffMobile = z
  .strictObject({ ...bff(8_082) })
  .prefault({})
  .describe('The BFF for phones: `grapevine bff-mobile`. Its GraphQL API has the mode and the limits of `bffWeb`.');

export const bffService = z
  .strictObject({ ...bff(8_083), slowReaderMs })
  .prefault({})
  .describe('The BFF with the gRPC and Connect API: `grapevine bff-service`.');
