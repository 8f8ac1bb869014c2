import type { ConsistencyVerdict } from '@grapevine/bff-core/cluster-client/operators/consistency-report.ts';

/**
 * Statistics of the cluster and its gateway for one interval; values are `null` if they are unknown or nothing
 * happened.
 */
export interface Figures {
  /** End of the interval, in milliseconds since 1970. */
  readonly atMs: number;
  readonly verdict: ConsistencyVerdict | null;
  readonly publishedPerSecond: number | null;
  /** Median time from the publish to the flush at other nodes, in milliseconds. */
  readonly convergenceMs: number | null;
  /** The 99th percentile of the same time. */
  readonly convergenceHighMs: number | null;
  /** Bytes of datagrams that all nodes sent. */
  readonly gossipBytesPerSecond: number | null;
  /** Share of received segments that the node already had, from 0 to 1. */
  readonly duplicateShare: number | null;
  /** Responses to pulls that all nodes received. */
  readonly pullsPerSecond: number | null;
  readonly deliveredJobsPerSecond: number | null;
  /** Attempts that failed. */
  readonly failedJobsPerSecond: number | null;
  readonly unsettledJobs: number | null;
  /** The nodes that responded at the end of the interval. */
  readonly nodes: readonly NodeUsage[];
  readonly gateway: GatewayFigures | null;
}

/** Memory and disk of a node. Values are `null` if it does not report them. */
export interface NodeUsage {
  readonly name: string;
  readonly memoryBytes: number | null;
  readonly databaseBytes: number | null;
  readonly diskFreeBytes: number | null;
  readonly diskBytes: number | null;
}

export interface GatewayFigures {
  readonly requests: readonly RequestRate[];
  readonly p50Ms: number | null;
  readonly p90Ms: number | null;
  readonly p99Ms: number | null;
  readonly breakers: readonly Breaker[];
  /** Requests, streams and WebSockets that are open at the end of the interval. */
  readonly connections: number;
  /** Requests rejected by a rate limit. */
  readonly limitedPerSecond: number;
  /** Requests rejected because of overload. */
  readonly shedPerSecond: number;
  /** Share of cache hits on routes with a cache, from 0 to 1. */
  readonly cacheHitShare: number | null;
}

export interface RequestRate {
  readonly route: string;
  /** Class of the status, such as `2xx`. */
  readonly status: string;
  readonly perSecond: number;
}

export interface Breaker {
  readonly upstream: string;
  readonly target: string;
  readonly state: 'closed' | 'half-open' | 'open';
}

/** How long samples are kept. For longer periods, operators use Prometheus. */
const keptMs = 15 * 60_000;
/** The number of samples in `keptMs` at the highest rate. A sample takes about 1 KiB. */
const maxSamples = 180;

/** Stores the last samples, oldest first. */
export class FigureRing {
  /** How often samples have been read. */
  reads = 0;
  #samples: readonly Figures[] = [];

  add(sample: Figures): void {
    this.#samples = [...this.#samples.filter(({ atMs }) => atMs > sample.atMs - keptMs), sample].slice(-maxSamples);
  }

  /** Returns samples whose interval ended after `sinceMs`. */
  since(sinceMs: number): readonly Figures[] {
    this.reads++;
    return this.#samples.filter(({ atMs }) => atMs > sinceMs);
  }
}
