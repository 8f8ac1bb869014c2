/**
 * Tells a node that is behind from a node that is only missing the newest entries, as all nodes of a busy cluster do.
 */
import type { AuditPorts } from './audit-source.ts';
import type { AuditedNodes } from './audited-nodes.ts';
import type { Behind } from './report.ts';

/** Sizes of logs, by origin. */
type Sizes = ReadonlyMap<string, number>;

/** Milliseconds before each additional statement. Pushes arrive at once; the sum leaves time for gossip rounds. */
const pausesMs = [20, 200, 800, 2_000];

/** Asks each of `signers` for new statements until it has signed for `sizes`, or the time is over. */
export async function awaitSizes(
  nodes: AuditedNodes,
  signers: readonly string[],
  sizes: Sizes,
  ports: AuditPorts,
): Promise<void> {
  for (const ms of pausesMs) {
    const lagging = nodesBehind(nodes, signers, sizes);
    if (lagging.length === 0) return;
    await ports.pause(ms);
    for (const { node } of lagging) await nodes.refresh(node);
  }
}

/** Returns the nodes among `names` that respond, and have shown less than `sizes`. */
export function nodesBehind(nodes: AuditedNodes, names: readonly string[], sizes: Sizes): Behind[] {
  return nodes.responding
    .filter((node) => names.includes(node))
    .flatMap((node) => {
      const lacking = [...sizes].map(([origin, size]) => Math.max(0, size - (nodes.head(node, origin)?.size ?? 0)));
      const entries = lacking.reduce((sum, count) => sum + count, 0);
      return entries === 0 ? [] : [{ kind: 'behind', node, entries }];
    });
}
