import type { ClusterName } from '../../request/cell.ts';
import type { Revocable } from '../../request/credential.ts';
import { FollowedRevocations, type FollowPorts } from './followed-revocations.ts';
import type { Revocations } from './revocations.ts';

/** How to reach a cluster under the current configuration. */
export type FollowedCluster = Pick<FollowPorts, 'source' | 'sign'>;

/** The clusters by the name of their cell. A gateway without cells has one cluster, whose key is undefined. */
export type FollowedClusters = ReadonlyMap<string | undefined, FollowedCluster>;

/** The revocations of every cluster behind the gateway. Each list applies to the credentials of its own cell. */
export class ClusterRevocations implements Revocations {
  readonly #ports: Pick<FollowPorts, 'clock' | 'logger'>;
  readonly #followed = new Map<string | undefined, FollowedRevocations>();
  readonly #listeners = new Set<() => void>();
  #clusters: FollowedClusters = new Map();

  constructor(ports: Pick<FollowPorts, 'clock' | 'logger'>) {
    this.#ports = ports;
  }

  get byCell(): ReadonlyMap<string | undefined, FollowedRevocations> {
    return this.#followed;
  }

  /** The clusters whose credentials are rejected, because their revocations are not loaded. */
  get loading(): readonly ClusterName[] {
    return [...this.#followed].flatMap(([cell, { isLoading }]) => (isLoading ? [{ cell }] : []));
  }

  covers(credential: Revocable): boolean {
    return this.#followed.get(credential.cell)?.covers(credential) === true;
  }

  /**
   * Whether the revocations of the credential's cell are still loading. Also true for a cell that was removed, so that
   * its streams end.
   */
  isIncomplete({ cell }: Revocable): boolean {
    return this.#followed.get(cell)?.isLoading ?? true;
  }

  /** Calls `listener` after new revocations and after the removal of a cell, until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Follows these clusters and no other clusters. Resolves after the first attempt to load the lists of new clusters.
   */
  async follow(clusters: FollowedClusters): Promise<void> {
    this.#clusters = clusters;
    const removed = [...this.#followed].filter(([cell]) => !clusters.has(cell));
    for (const [cell, followed] of removed) {
      followed.stop();
      this.#followed.delete(cell);
    }
    if (removed.length > 0) this.#notify();
    for (const followed of this.#followed.values()) followed.review();
    const added = [...clusters].filter(([cell]) => !this.#followed.has(cell));
    await Promise.all(added.map(([cell, cluster]) => this.#start(cell, cluster)));
  }

  stop(): void {
    for (const followed of this.#followed.values()) followed.stop();
  }

  #start(cell: string | undefined, first: FollowedCluster): Promise<void> {
    const current = (): FollowedCluster => this.#clusters.get(cell) ?? first;
    const { clock, logger } = this.#ports;
    const followed = new FollowedRevocations({
      source: () => current().source(),
      sign: (identity) => current().sign(identity),
      onChange: () => this.#notify(),
      clock,
      logger: logger.child({ cell }),
    });
    this.#followed.set(cell, followed);
    return followed.start();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
