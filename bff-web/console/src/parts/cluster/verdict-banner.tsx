import { knownDifferences } from '@grapevine/shared/contracts/cluster/agreement-words.ts';
import { useEffect, useState } from 'preact/hooks';
import { type Cluster, lagOf } from '../../api/cluster.ts';
import { count, counted, duration, printable, time } from '../../format.ts';
import type { Agreement } from '../../proof/check-agreement.ts';
import { useAgreement } from '../../proof/use-agreement.ts';

interface VerdictBannerProps {
  readonly cluster: Cluster;
  readonly since: number;
  /** Whether `since` is the time of the change; otherwise, the state began earlier. */
  readonly exact: boolean;
  /** Whether the state may be outdated, because the connection is lost. */
  readonly stale: boolean;
}

/** Shows in one line and one colour whether all replicas agree. */
export function VerdictBanner({ cluster, since, exact, stale }: VerdictBannerProps) {
  const { headline, detail, tone = cluster.consistency.verdict, proof } = textFor(cluster, useAgreement(cluster));
  return (
    <section class="verdict" data-tone={tone} data-stale={stale} aria-label="Verdict">
      <Sign tone={tone} />
      <div role="status">
        <h1>{headline}</h1>
        <p>{detail}</p>
      </div>
      <p class="since">
        <span>
          {exact ? 'since' : 'at least since'} {time(since)}
        </span>
        <strong>
          <Age since={since} />
        </strong>
        {proof !== undefined && <span title={`Root ${proof.root}`}>last proven {time(proof.atMs)}</span>}
      </p>
    </section>
  );
}

interface Text {
  readonly headline: string;
  readonly detail: string;
  /** When absent: that of the reported verdict. */
  readonly tone?: string;
  readonly proof?: Extract<Agreement, { kind: 'proven' }>;
}

function textFor(cluster: Cluster, agreement: Agreement | undefined): Text {
  const { nodes, consistency } = cluster;
  const silent = nodes.filter(({ reachable }) => !reachable).map(({ name }) => name);
  const behind = nodes.filter(({ name }) => lagOf(cluster, name) > 0);
  const missing = Math.max(0, ...nodes.map(({ name }) => lagOf(cluster, name)));
  const unheard = silent.length === 0 ? '' : ` No response from ${silent.join(', ')}.`;
  const damaged = damagedNodes(cluster);
  const blocked = nodes.filter(({ reachable, trouble }) => reachable && trouble !== null).map(({ name }) => name);
  const outlook =
    blocked.length === 0
      ? 'This is lag, not damage: gossip delivers the missing messages.'
      : `${blocked.join(', ')} cannot store messages now; the reason is below.`;
  const damage = damaged.length === 0 ? '' : ` Damaged segments are in quarantine at ${damaged.join(', ')}.`;
  switch (consistency.verdict) {
    case 'equal':
      if (damaged.length === 0) return textForEqual(cluster, agreement);
      // Entries can be damaged on disk although the roots are equal.
      return {
        tone: 'damaged',
        headline: 'Replicas have damaged segments',
        detail: `No node reports another root.${damage}`,
      };
    case 'behind':
      return {
        headline: `${behind.length} of ${counted(nodes.length, 'node')} ${behind.length === 1 ? 'is' : 'are'} behind`,
        detail: `By at most ${counted(missing, 'message')}. ${outlook}${damage}`,
      };
    case 'forked':
      return {
        headline: 'Replicas have different histories',
        detail: `${forkedPairs(cluster)}This is a fork, not lag. An operator must resolve it.${unheard}${damage}`,
      };
    case 'unreachable':
      return {
        headline: `${silent.length === 1 ? `${silent[0]} is` : `${count(silent.length)} nodes are`} unreachable`,
        detail: `${silent.length > 1 ? `No response from ${silent.join(', ')}. ` : ''}There are no forks between the others.${damage}`,
      };
  }
}

/** The server says that the replicas agree. The page says so only if they have signed it. */
function textForEqual({ nodes }: Cluster, agreement: Agreement | undefined): Text {
  const messages = counted(nodes[0]?.messages ?? 0, 'message');
  if (nodes.length === 1) {
    const detail = `The only node has ${messages}. There is no second copy to compare with, or to repair from.`;
    return { tone: 'waiting', headline: 'One node, no replicas', detail };
  }
  if (agreement?.kind === 'invalid') {
    return { tone: 'damaged', headline: 'A statement does not verify', detail: printable(agreement.reason) };
  }
  const differences = knownDifferences(nodes);
  if (differences !== undefined) {
    const detail = 'Roots and the counts of messages include erased ones, so they do not show this.';
    return { tone: 'differing', headline: `Roots are equal, but ${differences}`, detail };
  }
  if (agreement?.kind === 'proven') {
    const detail = `Proven in this browser: ${count(nodes.length)} nodes have signed the same root. Reported by the server: that their keys are those of your nodes, and that they have ${messages}.`;
    return { headline: 'All replicas agree', detail, proof: agreement };
  }
  const reason = printable(agreement?.reason ?? 'Checking the statements of the nodes…');
  return { tone: 'waiting', headline: 'Agreement is reported, not proven', detail: reason };
}

/** Returns the names of nodes with damaged segments. */
function damagedNodes({ nodes }: Cluster): string[] {
  return nodes.filter(({ quarantined }) => (quarantined ?? 0) > 0).map(({ name }) => name);
}

function forkedPairs({ consistency }: Cluster): string {
  const pairs = consistency.pairs.filter(({ state }) => state === 'forked').map(({ a, b }) => `${a} and ${b}`);
  return pairs.length === 0 ? '' : `${pairs.join(', ')} have different entries at the same position of a log. `;
}

/** Shows the state as a symbol, for people who cannot distinguish the colours. */
function Sign({ tone }: { readonly tone: string }) {
  const paths: Readonly<Record<string, string>> = {
    equal: 'M7 16.5l6 6 12-13',
    behind: 'M16 4a12 12 0 1 1-.01 0M16 10v7l4.5 3',
    forked: 'M16 27V17M16 17L7 7M16 17l9-10',
    unreachable: 'M8 8l16 16M24 8L8 24',
    waiting: 'M7 16h18',
    damaged: 'M16 6v13M16 25v.5',
    differing: 'M6 12h20M6 20h20M21 5L11 27',
  };
  return (
    <svg class="sign" width="44" height="44" viewBox="0 0 32 32" aria-hidden="true">
      <path d={paths[tone] ?? ''} />
    </svg>
  );
}

/** Updates the age every second. */
function Age({ since }: { readonly since: number }) {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1_000);
    return () => clearInterval(timer);
  }, []);
  return <>{duration(now - since)}</>;
}
