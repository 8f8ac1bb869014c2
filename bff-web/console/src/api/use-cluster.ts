import { useCallback, useState } from 'preact/hooks';
import type { Cluster } from './cluster.ts';
import { type Subscribed, useSubscription } from './use-subscription.ts';

/**
 * Milliseconds without an event after which the connection is treated as lost. bff-web repeats the cluster's state
 * every 2 s, and a check of hanging nodes can add 4 s.
 */
const silenceMs = 10_000;

interface Heard {
  readonly cluster: Cluster | undefined;
  /** Time of the last change of the verdict, in milliseconds since 1970. */
  readonly since: number;
  /**
   * Whether the verdict has changed since the page was opened. If not, `since` is the time at which the page was
   * opened.
   */
  readonly sawChange: boolean;
  /** Time of the last event. */
  readonly heardAt: number;
}

export type ClusterNews = Heard & Subscribed;

/** Returns the current state of the cluster, or the last known state while the connection is lost. */
export function useCluster(): ClusterNews {
  const [heard, setHeard] = useState<Heard>({ cluster: undefined, since: 0, sawChange: false, heardAt: 0 });
  const take = useCallback(({ clusterChanged: cluster }: { readonly clusterChanged: Cluster }) => {
    const now = Date.now();
    setHeard((before) =>
      cluster.consistency.verdict === before.cluster?.consistency.verdict
        ? { ...before, cluster, heardAt: now }
        : { cluster, heardAt: now, since: now, sawChange: before.cluster !== undefined },
    );
  }, []);
  return { ...heard, ...useSubscription('clusterChanged', {}, take, silenceMs) };
}
