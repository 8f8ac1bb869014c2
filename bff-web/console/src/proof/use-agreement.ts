import { elapsedMs, graphqlProver } from '@grapevine/shared/audit/graphql-prover.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { type Finding, findingAt, findingFor } from '@grapevine/shared/verifier/agreement/finding.ts';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { ClusterNode } from '../api/cluster.ts';
import { send } from '../api/graphql.ts';

/** Milliseconds between the starts of two rounds, while messages arrive and while none do. */
const intervalMs = { busy: 500, idle: 2_000 };
/** Milliseconds between two updates of a proof's age. */
const tickMs = 500;

/**
 * Has the nodes sign their heads while the tab is visible. Returns the current finding, which changes with time because
 * a proof expires.
 */
export function useAgreement(nodes: readonly ClusterNode[]): Finding {
  const [last, setLast] = useState({ finding: { kind: 'checking' } as Finding, checked: nodes });
  const [, setTick] = useState(0);
  const shown = useRef(nodes);
  // A node that still gossips may only have been too slow for the server's report.
  shown.current = nodes.map((node) => ({ ...node, reachable: node.reachable || node.state === 'alive' }));
  useEffect(() => {
    const ended = new AbortController();
    const prover = graphqlProver(send);
    const run = async (): Promise<void> => {
      while (!ended.signal.aborted) {
        const startedMs = elapsedMs();
        const checked = shown.current;
        const found = document.visibilityState === 'visible' ? await prover.check(checked) : undefined;
        if (found !== undefined) setLast({ finding: found, checked });
        const nextMs = startedMs + (found?.kind === 'proven' && found.isExact ? intervalMs.idle : intervalMs.busy);
        await pause(Math.max(0, nextMs - elapsedMs()), ended.signal);
      }
    };
    void run();
    const timer = setInterval(() => setTick(elapsedMs()), tickMs);
    return () => {
      ended.abort();
      clearInterval(timer);
    };
  }, []);
  return findingAt(findingFor(last.finding, last.checked, nodes), elapsedMs());
}
