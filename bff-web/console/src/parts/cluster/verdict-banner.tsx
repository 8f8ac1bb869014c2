import { elapsedMs } from '@grapevine/shared/audit/graphql-prover.ts';
import { useRef, useState } from 'preact/hooks';
import type { Cluster } from '../../api/cluster.ts';
import type { ShownHealth } from '../../api/use-health.ts';
import { duration, printable, time } from '../../format.ts';
import { LastingSeverities } from './lasting-severities.ts';
import { ProblemList } from './problem-list.tsx';
import { verdictWords } from './verdict-words.ts';

/** When a state began, in milliseconds since 1970. Unless it is `exact`, the state may have begun earlier. */
export interface Start {
  readonly since: number;
  readonly exact: boolean;
}

interface VerdictBannerProps {
  readonly cluster: Cluster;
  readonly health: ShownHealth;
  /** The start of the server's verdict. */
  readonly reported: Start;
}

/** Shows the health of the cluster in one line and one colour, and below it all current problems. */
export function VerdictBanner({ cluster, health, reported }: VerdictBannerProps) {
  const { finding, problems, unchecked, notes, replicas } = health;
  const [lasting] = useState(() => new LastingSeverities());
  const { headline, detail, tone } = verdictWords(cluster, health, lasting.filter(problems, elapsedMs()));
  const seen = useStartOf(tone);
  const isReported = tone === replicas && replicas === cluster.consistency.verdict;
  const { since, exact } = isReported ? reported : seen;
  return (
    <section class="verdict" data-tone={tone} aria-label="Verdict">
      <Sign tone={tone} />
      <div role="status">
        <h1>
          {headline}
          {tone === 'equal' && finding.kind === 'proven' && (
            // Screen readers must not announce every change of the age.
            <span class="number" aria-live="off">
              , up to {((elapsedMs() - finding.upToMs) / 1_000).toFixed(1)}&nbsp;s ago
            </span>
          )}
        </h1>
        <p>{detail}</p>
        {unchecked.length > 0 && <p>{printable(unchecked.join(' '))}</p>}
        {notes.length > 0 && <p>{printable(notes.join(' '))}</p>}
      </div>
      <p class="since">
        <span>
          {exact ? 'since' : 'at least since'} {time(since)}
        </span>
        <strong>{duration(Date.now() - since)}</strong>
      </p>
      <ProblemList problems={problems} />
    </section>
  );
}

/** Returns since when this page has shown the tone. */
function useStartOf(tone: string): Start {
  const start = useRef({ tone, since: Date.now(), exact: false });
  if (start.current.tone !== tone) start.current = { tone, since: Date.now(), exact: start.current.tone !== 'waiting' };
  return start.current;
}

/** Shows the state as a symbol, for people who cannot distinguish the colours. */
export function Sign({ tone }: { readonly tone: string }) {
  const paths: Readonly<Record<string, string>> = {
    equal: 'M7 16.5l6 6 12-13',
    behind: 'M16 4a12 12 0 1 1-.01 0M16 10v7l4.5 3',
    forked: 'M16 27V17M16 17L7 7M16 17l9-10',
    unreachable: 'M8 8l16 16M24 8L8 24',
    waiting: 'M7 16h18',
    damaged: 'M16 6v13M16 25v.5',
    trouble: 'M16 4L3 27h26zM16 13v6M16 23v.1',
    differing: 'M6 12h20M6 20h20M21 5L11 27',
  };
  return (
    <svg class="sign" width="44" height="44" viewBox="0 0 32 32" aria-hidden="true">
      <path d={paths[tone] ?? ''} />
    </svg>
  );
}
