import type { Connectivity } from '@grapevine/shared/contracts/edge/connectivity.ts';

export function lacksMajority({ reached, known }: Connectivity): boolean {
  return 2 * reached <= known;
}

/**
 * Whether a BFF reaches no majority of the nodes, while another BFF reaches more. The nodes that the other BFF knows
 * count too, because a host that has started with a wrong key mistakes its own node for the whole cluster.
 */
export function isIsolated({ reached, known }: Connectivity, others: readonly Connectivity[]): boolean {
  return others.some(
    (other) => other.reached > reached && lacksMajority({ reached, known: Math.max(known, other.known) }),
  );
}
