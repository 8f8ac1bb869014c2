import { setTimeout as pause } from 'node:timers/promises';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { spentMs } from '@grapevine/cluster-node/store/indexes/spent-keys.ts';
import { type Cluster, startCluster } from '../../e2e/cluster.ts';
import { nodeApis, untilRootsEqual } from '../../e2e/node-api.ts';
import { withoutRateLimits } from '../publish-path/default-cluster.ts';

export interface Setting {
  readonly dataDir: string;
  /** Undefined for this checkout. */
  readonly checkout: string | undefined;
  /** Values of environment variables, before they are encoded as JSON. */
  readonly options?: Readonly<Record<string, unknown>>;
}

/** Longer than the pauses of retention, of the archive and of the sweeper of results, in milliseconds. */
const quietMs = 12_000;
/** Until the notes of spent idempotency keys are deleted, in milliseconds. Nodes do that twice a minute. */
const forgettingMs = spentMs + 60_000;
/** Deadline for a node that copies a long history, in milliseconds. */
const joinMs = 600_000;

/** A default cluster with a client that may do everything. */
export class RunningCluster implements AsyncDisposable {
  readonly cluster: Cluster;
  readonly client: Grapevine;
  readonly #keepsSpentKeys: boolean;

  private constructor(cluster: Cluster, keepsSpentKeys: boolean) {
    this.cluster = cluster;
    this.#keepsSpentKeys = keepsSpentKeys;
    this.client = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  }

  /** Resolves when all nodes have the same messages. */
  static async start({ dataDir, checkout, options = {} }: Setting): Promise<RunningCluster> {
    const encoded = Object.entries(options).map(([name, value]) => [name, JSON.stringify(value)] as const);
    const environment = { ...withoutRateLimits, ...Object.fromEntries(encoded) };
    const cluster = await startCluster({ dataDir, environment, ...(checkout === undefined ? {} : { checkout }) });
    await untilRootsEqual(nodeApis(cluster), joinMs);
    // The release for comparison has no spent keys.
    return new RunningCluster(cluster, checkout === undefined && 'GRAPEVINE_NODE__RETENTION' in options);
  }

  /**
   * The bytes that the largest database uses, once they have stopped changing. With retention, this takes 12 minutes,
   * because the idempotency keys of expired messages stay spent for a while.
   */
  async settledBytes(): Promise<number> {
    if (this.#keepsSpentKeys) await pause(forgettingMs);
    for (let before = await this.#usedBytes(); ;) {
      await pause(quietMs);
      const now = await this.#usedBytes();
      // The list of free pages changes with every transaction.
      if (Math.abs(now - before) <= 16 * 1024) return now;
      before = now;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.cluster.stop();
  }

  async #usedBytes(): Promise<number> {
    const all = await Promise.all(nodeApis(this.cluster).map((node) => node.metrics()));
    const series = all.flatMap((metrics) => [...metrics]);
    return Math.max(
      ...series.flatMap(([name, bytes]) => (name.startsWith('grapevine_database_used_bytes') ? bytes : [])),
    );
  }
}
