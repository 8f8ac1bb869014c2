import { z } from 'zod';
import { forbiddenTarget } from '../../http/forbidden-target.ts';
import { maxWeight } from '../../registry/peer-address.ts';
import { baseUrl, file, intBetween, port, tlsFiles } from '../fields.ts';
import { dnsName, dnsQuestion } from '../registry-schema.ts';
import { ejection, healthCheck, overridesOf } from './health-schema.ts';

/** URLs of upstreams have no path; routes configure paths. */
const upstreamUrl = baseUrl
  .regex(/^https?:\/\/[^/?#@]+\/?$/, 'expected scheme, host and port only')
  .superRefine((url, context) => {
    const reason = URL.canParse(url) ? forbiddenTarget(new URL(url).hostname) : undefined;
    if (reason !== undefined) context.addIssue({ code: 'custom', message: reason });
  });

const scheme = z.enum(['http', 'https']).default('http').describe('Protocol for requests to the discovered instances.');

const weightedUrl = z.strictObject({
  url: upstreamUrl.describe('URL of the instance.'),
  weight: intBetween(0, maxWeight)
    .default(1)
    .describe('Its share of the requests, relative to the others. With 0, it only gets those that no other can serve.'),
});

/** The instances of an upstream: a fixed list, or a source for service discovery. */
const instances = z.union([
  z
    .array(z.union([upstreamUrl, weightedUrl], { error: 'expected a URL, or {url, weight}' }))
    .min(1)
    .max(64),
  z.discriminatedUnion('kind', [
    z.strictObject({
      kind: z.literal('file'),
      path: file.describe('A file with one `host:port` or `host:port weight=N` per line; reloaded when it changes.'),
      scheme,
    }),
    z.strictObject({
      ...dnsQuestion,
      intervalMs: dnsQuestion.intervalMs
        .unwrap()
        .default(5_000)
        .describe(dnsQuestion.intervalMs.description ?? ''),
      name: dnsName.describe('A DNS name with SRV records, or with A or AAAA records if `port` is set.'),
      port: port.min(1).optional().describe('Port of the instances at the addresses of `name`.'),
      family: z
        .literal([4, 6])
        .default(4)
        .describe('IP version to query if `port` is set: 4 for A records, 6 for AAAA records.'),
      scheme,
    }),
  ]),
]);
export type InstancesConfig = z.output<typeof instances>;

const ownHealthCheck = z.union([
  z.literal('none'),
  z.strictObject(overridesOf(healthCheck, 'gateway.healthCheck')),
  z.strictObject({
    grpc: z
      .string()
      // The gateway encodes the name's length in one byte of protobuf, which allows at most 127 characters.
      .regex(/^[\w./-]{0,127}$/, "expected the name of a service, or '' for the whole server")
      .describe("Service to ask grpc.health.v1.Health about; '' for the whole server."),
    ...overridesOf(healthCheck.omit({ path: true }), 'gateway.healthCheck'),
  }),
]);

export const defaultSlowStartMs = 30_000;

const upstreamWithOptions = z.strictObject({
  instances: instances.describe('A list of URLs, or a source for service discovery.'),
  healthCheck: ownHealthCheck
    .optional()
    .describe('How instances are checked: {path: …}, {grpc: SERVICE} or none. Default: as gateway.healthCheck says.'),
  ejection: z
    .strictObject(overridesOf(ejection, 'gateway.ejection'))
    .optional()
    .describe('When instances are ejected. Default: as gateway.ejection says.'),
  slowStartMs: intBetween(0, 3_600_000)
    .optional()
    .describe(
      'Time in which the share of a new or restarted instance grows from a tenth to all of it; 0 for none. Higher: new capacity arrives later. Default: 30000, and 0 for the BFFs web, mobile and service.',
    ),
  sticky: z
    .enum(['cookie', 'principal'])
    .optional()
    .describe(
      'Keeps a client with one instance while that works: by a cookie that the gateway sets, or by its principal (on public routes, its address). Default: each request is balanced.',
    ),
  actsForCaller: z
    .boolean()
    .optional()
    .describe(
      'Lets your own service call the built-in routes as its caller, with the identity that it was sent. It can then do all that its callers may, for 30 s after each request. Default: false.',
    ),
});
export type UpstreamOptions = z.output<typeof upstreamWithOptions>;

/** An upstream: its instances alone, or with options. */
export const upstream = z.union([...instances.options, upstreamWithOptions], {
  error:
    'expected a list of URLs, {kind: dns or file, …}, or {instances: one of these, healthCheck: none, {path} or {grpc}, sticky: cookie or principal, actsForCaller: true or false, ejection, slowStartMs}',
});
export type UpstreamConfig = z.output<typeof upstream>;

/** Returns an upstream in the form with options. */
export function upstreamOptions(config: UpstreamConfig): UpstreamOptions {
  return 'instances' in config ? config : { instances: config };
}

/** Mutual TLS with the BFFs, whose certificates come from the operator's own authority. */
export const upstreamTls = z
  .strictObject({
    ...tlsFiles,
    upstreams: z
      .array(z.string())
      .max(64)
      .default(['web', 'mobile', 'service'])
      .describe(
        'Names of the upstreams to which this applies. Others are checked against the authorities of the system.',
      ),
  })
  .optional()
  .describe('Certificates for upstreams with https URLs, as in `bffWeb.tls`. The files are reloaded when they change.');
