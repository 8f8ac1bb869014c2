import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import type { Cluster } from './cluster.ts';
import { type Subscribed, useSubscription } from './use-subscription.ts';

export interface ClusterNews extends Subscribed {
  readonly cluster: Cluster | undefined;
  /** Time of the last change of the verdict, in milliseconds since 1970. */
  readonly since: number;
  /** Whether the verdict has changed since the page was opened. If not, `since` is the time at which it was opened. */
  readonly sawChange: boolean;
  /** Time of the last event. */
  readonly heardAt: number;
}

interface Heard {
  readonly cluster: Cluster | undefined;
  readonly since: number;
  readonly sawChange: boolean;
  readonly heardAt: number;
}

/**
 * Milliseconds for which a report is held back if a node misses it for the first time: until the next one is due. On a
 * busy machine, a sound node sometimes responds too late, and the page would flicker.
 */
const secondChanceMs = 1_600;

/** Returns the current state of the cluster, or the last known one while the connection is lost. */
export function useCluster(): ClusterNews {
  const [heard, setHeard] = useState<Heard>({ cluster: undefined, since: 0, sawChange: false, heardAt: 0 });
  const shown = useRef<Cluster | undefined>(undefined);
  const held = useRef<{ readonly cluster: Cluster; readonly timer: ReturnType<typeof setTimeout> } | undefined>(
    undefined,
  );
  const show = useCallback((cluster: Cluster) => {
    clearTimeout(held.current?.timer);
    held.current = undefined;
    const [before, now] = [shown.current?.consistency.verdict, Date.now()];
    shown.current = cluster;
    setHeard((heardBefore) =>
      cluster.consistency.verdict === before
        ? { ...heardBefore, cluster, heardAt: now }
        : { cluster, heardAt: now, since: now, sawChange: before !== undefined },
    );
  }, []);
  const take = useCallback(({ clusterChanged: cluster }: { readonly clusterChanged: Cluster }) => {
    const wasReachable = (name: string) => shown.current?.nodes.some((one) => one.name === name && one.reachable);
    const isLate = cluster.nodes.some(
      ({ name, state, reachable }) => !reachable && state === 'alive' && wasReachable(name),
    );
    if (!isLate) return show(cluster);
    const timer = held.current?.timer ?? setTimeout(() => show(held.current?.cluster ?? cluster), secondChanceMs);
    held.current = { cluster, timer };
  }, []);
  useEffect(() => () => clearTimeout(held.current?.timer), []);
  return { ...heard, ...useSubscription('clusterChanged', {}, take) };
}
