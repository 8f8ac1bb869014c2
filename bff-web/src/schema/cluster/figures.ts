import type { Breaker, Figures, GatewayFigures, NodeUsage, RequestRate } from '../../metric-history/figures.ts';
import { builder } from '../builder.ts';
import { VerdictType } from './consistency.ts';

const RequestRateType = builder.objectRef<RequestRate>('RequestRate').implement({
  fields: (t) => ({
    route: t.exposeString('route'),
    status: t.exposeString('status', { description: 'Class of the status, such as `2xx`.' }),
    perSecond: t.exposeFloat('perSecond'),
  }),
});

const BreakerType = builder.objectRef<Breaker>('Breaker').implement({
  description: 'Circuit breaker for one instance of an upstream.',
  fields: (t) => ({
    upstream: t.exposeString('upstream'),
    target: t.exposeString('target', { description: 'URL of the instance.' }),
    state: t.exposeString('state', { description: '`closed`, `half-open` or `open`.' }),
  }),
});

const GatewayFiguresType = builder.objectRef<GatewayFigures>('GatewayFigures').implement({
  fields: (t) => ({
    requests: t.field({
      type: [RequestRateType],
      description: 'Requests by route and class of status, without those that are 0.',
      resolve: ({ requests }) => [...requests],
    }),
    p50Ms: t.exposeFloat('p50Ms', { nullable: true, description: 'Median duration of requests.' }),
    p90Ms: t.exposeFloat('p90Ms', { nullable: true }),
    p99Ms: t.exposeFloat('p99Ms', { nullable: true }),
    breakers: t.field({ type: [BreakerType], resolve: ({ breakers }) => [...breakers] }),
    connections: t.exposeInt('connections', { description: 'Requests, streams and WebSockets that are open.' }),
    limitedPerSecond: t.exposeFloat('limitedPerSecond', { description: 'Requests rejected by a rate limit.' }),
    shedPerSecond: t.exposeFloat('shedPerSecond', { description: 'Requests rejected because of overload.' }),
    cacheHitShare: t.exposeFloat('cacheHitShare', {
      nullable: true,
      description: 'Share of cache hits on routes with a cache, from 0 to 1.',
    }),
  }),
});

const NodeUsageType = builder.objectRef<NodeUsage>('NodeUsage').implement({
  description: 'Memory and disk of a node. Values are null if it does not report them.',
  fields: (t) => ({
    name: t.exposeID('name'),
    memoryBytes: t.exposeFloat('memoryBytes', {
      nullable: true,
      description: 'Resident memory of its process, including the pages of the database that it has read.',
    }),
    databaseBytes: t.exposeFloat('databaseBytes', { nullable: true }),
    diskFreeBytes: t.exposeFloat('diskFreeBytes', { nullable: true }),
    diskBytes: t.exposeFloat('diskBytes', { nullable: true, description: 'Size of the file system with its data.' }),
  }),
});

export const FiguresType = builder.objectRef<Figures>('Figures').implement({
  description: 'Statistics of one interval of a few seconds. Values are null if they are unknown or nothing happened.',
  fields: (t) => ({
    at: t.expose('atMs', { type: 'DateTime', description: 'End of the interval.' }),
    verdict: t.field({ type: VerdictType, nullable: true, resolve: ({ verdict }) => verdict }),
    publishedPerSecond: t.exposeFloat('publishedPerSecond', { nullable: true }),
    convergenceMs: t.exposeFloat('convergenceMs', {
      nullable: true,
      description: 'Median time from the publish until the message is on the disk of another node.',
    }),
    convergenceHighMs: t.exposeFloat('convergenceHighMs', {
      nullable: true,
      description: 'The same as 99th percentile.',
    }),
    gossipBytesPerSecond: t.exposeFloat('gossipBytesPerSecond', { nullable: true }),
    duplicateShare: t.exposeFloat('duplicateShare', {
      nullable: true,
      description: 'Share of received segments that the node already had, from 0 to 1.',
    }),
    pullsPerSecond: t.exposeFloat('pullsPerSecond', {
      nullable: true,
      description: 'Responses to pulls that all nodes received.',
    }),
    deliveredJobsPerSecond: t.exposeFloat('deliveredJobsPerSecond', { nullable: true }),
    failedJobsPerSecond: t.exposeFloat('failedJobsPerSecond', { nullable: true, description: 'Attempts that failed.' }),
    unsettledJobs: t.exposeInt('unsettledJobs', {
      nullable: true,
      description: 'Counting ends at 200,000 on each node.',
    }),
    nodes: t.field({ type: [NodeUsageType], resolve: ({ nodes }) => [...nodes] }),
    gateway: t.field({
      type: GatewayFiguresType,
      nullable: true,
      description: 'Null if `bffWeb.gatewayMetrics` is not set or the gateway did not respond.',
      resolve: ({ gateway }) => gateway,
    }),
  }),
});
