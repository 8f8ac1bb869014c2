import { z } from 'zod';
import { verdictSchema } from './cluster.ts';

const shareSchema = z.number().nullable();

const gatewaySchema = z.object({
  requests: z.array(z.object({ route: z.string(), status: z.string(), perSecond: z.number() })),
  p50Ms: shareSchema,
  p90Ms: shareSchema,
  p99Ms: shareSchema,
  breakers: z.array(z.object({ upstream: z.string(), target: z.string(), state: z.string() })),
  connections: z.number(),
  limitedPerSecond: z.number(),
  shedPerSecond: z.number(),
  cacheHitShare: shareSchema,
});
export type GatewayFigures = z.infer<typeof gatewaySchema>;

const usageSchema = z.object({
  name: z.string(),
  memoryBytes: shareSchema,
  databaseBytes: shareSchema,
  diskFreeBytes: shareSchema,
  diskBytes: shareSchema,
});
export type NodeUsage = z.infer<typeof usageSchema>;

const figuresSchema = z.object({
  at: z.string().transform((text) => Date.parse(text)),
  verdict: verdictSchema.nullable(),
  publishedPerSecond: shareSchema,
  convergenceMs: shareSchema,
  convergenceHighMs: shareSchema,
  gossipBytesPerSecond: shareSchema,
  duplicateShare: shareSchema,
  pullsPerSecond: shareSchema,
  deliveredJobsPerSecond: shareSchema,
  failedJobsPerSecond: shareSchema,
  unsettledJobs: shareSchema,
  nodes: z.array(usageSchema),
  gateway: gatewaySchema.nullable(),
});
export type Figures = z.infer<typeof figuresSchema>;

const serviceSchema = z.object({
  kind: z.enum(['gateway', 'bff']),
  name: z.string(),
  url: z.string(),
  version: z.string().nullable(),
  commit: z.string().nullable(),
  available: z.boolean(),
  connections: shareSchema,
  subscribers: shareSchema,
  certificates: z.array(z.object({ option: z.string(), expiresAt: z.string() })),
});
export type Service = z.infer<typeof serviceSchema>;

export const figuresAnswerSchema = z.object({
  cluster: z.object({ figures: z.array(figuresSchema), services: z.array(serviceSchema) }),
});
export const figuresQuery = `query Figures($since: DateTime) { cluster { figures(since: $since) {
  at verdict publishedPerSecond convergenceMs convergenceHighMs gossipBytesPerSecond duplicateShare pullsPerSecond
  deliveredJobsPerSecond failedJobsPerSecond unsettledJobs nodes { name memoryBytes databaseBytes diskFreeBytes diskBytes }
  gateway {
    requests { route status perSecond } p50Ms p90Ms p99Ms breakers { upstream target state }
    connections limitedPerSecond shedPerSecond cacheHitShare
  }
} services { kind name url version commit available connections subscribers certificates { option expiresAt } } } }`;

/** Returns the memory and disk of a node in a sample; undefined if it did not respond. */
export function usageIn(sample: Figures | undefined, node: string): NodeUsage | undefined {
  return sample?.nodes.find(({ name }) => name === node);
}
