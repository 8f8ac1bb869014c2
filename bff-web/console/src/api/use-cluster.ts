import { useCallback, useEffect, useRef, useState } from 'preact/hooks';
import type { Cluster, Verdict } from './cluster.ts';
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
 * Milliseconds without lag after which the verdict changes from behind to equal. Under load, nodes are behind several
 * times per second, and the page would flicker. Faults are shown immediately.
 */
const calmMs = 1_000;

/** Returns the current state of the cluster, or the last known one while the connection is lost. */
export function useCluster(): ClusterNews {
  const [heard, setHeard] = useState<Heard>({ cluster: undefined, since: 0, sawChange: false, heardAt: 0 });
  const last = useRef<Verdict | undefined>(undefined);
  const calm = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const show = useCallback((cluster: Cluster) => {
    const { verdict } = cluster.consistency;
    const [before, now] = [last.current, Date.now()];
    last.current = verdict;
    setHeard((heardBefore) =>
      verdict === before
        ? { ...heardBefore, cluster, heardAt: now }
        : { cluster, heardAt: now, since: now, sawChange: before !== undefined },
    );
  }, []);
  const take = useCallback(({ clusterChanged: cluster }: { readonly clusterChanged: Cluster }) => {
    clearTimeout(calm.current);
    if (last.current !== 'behind' || cluster.consistency.verdict !== 'equal') return show(cluster);
    calm.current = setTimeout(() => show(cluster), calmMs);
  }, []);
  useEffect(() => () => clearTimeout(calm.current), []);
  return { ...heard, ...useSubscription('clusterChanged', {}, take) };
}
