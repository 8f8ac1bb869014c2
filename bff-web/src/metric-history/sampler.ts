import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import {
  type ConsistencyVerdict,
  quickReport,
  type ReportSource,
} from '@grapevine/bff-core/cluster-client/operators/consistency-report.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { Exposition, type ProcessScrape } from './exposition.ts';
import type { FigureRing } from './figures.ts';
import { gatewayFigures } from './gateway-figures.ts';
import type { GatewayMetrics } from './gateway-metrics.ts';
import { nodeFigures, usageOf } from './node-figures.ts';

export interface SamplerOptions {
  readonly cluster: Pick<ClusterClient, 'metrics' | 'nodeNames'> & ReportSource;
  readonly gateways: GatewayMetrics;
  readonly clock: Clock;
  readonly ring: FigureRing;
}

/**
 * Milliseconds until the first sample: short, so that a console that is opened at the start of the cluster soon has
 * data.
 */
const firstSampleMs = 1_000;
/** Milliseconds between two samples while they are being read. */
const sampleMs = 5_000;
/**
 * Milliseconds between two samples once nobody has read any for this long. Samples would otherwise be a quarter of all
 * work in an idle cluster.
 */
const unreadSampleMs = 60_000;
/** Timeout for the metrics of one process in milliseconds. Slower processes are missing in the sample. */
const scrapeMs = 2_000;

interface Scrape {
  readonly atMs: number;
  readonly monotonicMs: number;
  readonly nodes: readonly ProcessScrape[];
  readonly gateways: readonly ProcessScrape[];
}

/** Regularly reads the metrics of all nodes and the gateway, and stores the resulting statistics in a ring buffer. */
export class Sampler implements Stoppable {
  readonly name = 'figures';
  readonly #options: SamplerOptions;
  readonly #ended = new AbortController();
  readonly #running: Promise<void>;
  /** The ring's count of reads, and when that count last grew. */
  #lastRead = { count: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(options: SamplerOptions) {
    this.#options = options;
    this.#running = this.#sample();
  }

  async stop(): Promise<void> {
    this.#ended.abort();
    await this.#running;
  }

  async #sample(): Promise<void> {
    const { signal } = this.#ended;
    let before = await this.#scrape();
    await pause(firstSampleMs, signal);
    while (!signal.aborted) {
      const [now, verdict] = await Promise.all([this.#scrape(), this.#verdict()]);
      const seconds = (now.monotonicMs - before.monotonicMs) / 1_000;
      const gateway = gatewayFigures(before.gateways, now.gateways, seconds);
      const ofNodes = { ...nodeFigures(before.nodes, now.nodes, seconds), nodes: now.nodes.map(usageOf) };
      this.#options.ring.add({ atMs: now.atMs, verdict, ...ofNodes, gateway });
      before = now;
      await this.#waitForNextSample();
    }
  }

  async #waitForNextSample(): Promise<void> {
    const { ring, clock } = this.#options;
    for (let waitedMs = 0; waitedMs < unreadSampleMs && !this.#ended.signal.aborted; waitedMs += sampleMs) {
      await pause(sampleMs, this.#ended.signal);
      if (ring.reads > this.#lastRead.count) this.#lastRead = { count: ring.reads, atMs: clock.monotonicMs() };
      if (clock.monotonicMs() - this.#lastRead.atMs < unreadSampleMs) return;
    }
  }

  /** Returns `null` if no node returns the list of members. */
  async #verdict(): Promise<ConsistencyVerdict | null> {
    const { cluster, clock } = this.#options;
    const identity = { subject: 'bff-web', scopes: ['cluster:read'] } as const;
    const caller = { identity, signal: this.#ended.signal };
    try {
      return (await quickReport(cluster, caller, scrapeMs, clock)).verdict;
    } catch {
      return null;
    }
  }

  async #scrape(): Promise<Scrape> {
    const { cluster, clock, gateways: gatewayMetrics } = this.#options;
    const atMs = clock.wallMs();
    const monotonicMs = clock.monotonicMs();
    const timeout = (): AbortSignal => AbortSignal.any([this.#ended.signal, AbortSignal.timeout(scrapeMs)]);
    const scrape = async (process: string, metrics: Promise<string>): Promise<ProcessScrape[]> => {
      // The consistency report shows which nodes do not respond.
      const text = await metrics.catch(() => undefined);
      return text === undefined ? [] : [{ process, exposed: new Exposition(text) }];
    };
    const names = cluster.nodeNames().slice(0, limits.acks);
    const [nodes, gateways] = await Promise.all([
      Promise.all(names.map((node) => scrape(node, cluster.metrics(node, timeout())))),
      gatewayMetrics.scrape(this.#ended.signal),
    ]);
    return { atMs, monotonicMs, nodes: nodes.flat(), gateways };
  }
}
