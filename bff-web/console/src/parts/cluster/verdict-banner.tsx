import { useEffect, useState } from 'preact/hooks';
import { type Cluster, lagOf } from '../../api/cluster.ts';
import { count, counted, duration, time } from '../../format.ts';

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
  const { headline, detail } = textFor(cluster);
  const { verdict } = cluster.consistency;
  // Entries can be damaged on disk although the roots are equal.
  const tone = verdict === 'equal' && damagedNodes(cluster).length > 0 ? 'damaged' : verdict;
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
      </p>
    </section>
  );
}

function textFor(cluster: Cluster): { readonly headline: string; readonly detail: string } {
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
  const messages = counted(nodes[0]?.messages ?? 0, 'message');
  switch (consistency.verdict) {
    case 'equal':
      return damaged.length === 0
        ? {
            headline: 'All replicas agree',
            detail:
              nodes.length === 1
                ? `The only node has ${messages}.`
                : `${count(nodes.length)} nodes have the same ${messages}, byte for byte.`,
          }
        : { headline: 'Replicas agree, but have damaged segments', detail: `Their roots are equal.${damage}` };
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
    damaged: 'M16 6v13M16 25v.5',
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
