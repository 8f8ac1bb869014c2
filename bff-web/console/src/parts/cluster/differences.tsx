import { agreementWarnings } from '@grapevine/shared/contracts/cluster/agreement-words.ts';
import type { Cluster } from '../../api/cluster.ts';
import { printable } from '../../format.ts';

/** How the nodes differ in clocks, rules or readable messages. Shows nothing if they do not. */
export function Differences({ cluster }: { readonly cluster: Cluster }) {
  const warnings = agreementWarnings(cluster.nodes);
  if (warnings.length === 0) return null;
  return (
    <section class="card" aria-labelledby="differences-title">
      <h2 id="differences-title">Differences between nodes</h2>
      {warnings.map((warning) => (
        <p key={warning} class="trouble">
          {printable(warning)}.
        </p>
      ))}
    </section>
  );
}
