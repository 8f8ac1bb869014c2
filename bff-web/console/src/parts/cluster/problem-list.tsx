import type { HostProblem } from '@grapevine/shared/health/host-problems.ts';
import type { ConsolePage } from '@grapevine/shared/health/problem.ts';
import { severityWords } from '@grapevine/shared/health/severity.ts';
import { printable } from '../../format.ts';
import { links } from '../../route.ts';

/** Lists the current problems, each with its severity, and links to its page and its runbook. */
export function ProblemList({ problems }: { readonly problems: readonly HostProblem[] }) {
  if (problems.length === 0) return null;
  return (
    <ul class="problems" aria-label="Problems">
      {problems.map(({ sentence, details = [], severity, place, runbook }, i) => {
        const [href, words] = linkTo(place);
        return (
          // Sentences contain ages, and a new key would take the focus from a link.
          <li key={`${runbook} ${href} ${i}`}>
            <div>
              {[sentence, ...details].map((line) => (
                <p key={line}>{printable(line)}</p>
              ))}
              <p class="note">{severityWords[severity]}</p>
            </div>
            <span class="links">
              {href !== links.overview && <a href={href}>{words}</a>}
              <a href={links.runbook(runbook)} target="_blank" rel="noopener">
                Runbook
              </a>
            </span>
          </li>
        );
      })}
    </ul>
  );
}

function linkTo(place: ConsolePage): readonly [href: string, words: string] {
  switch (place.page) {
    case 'node':
      return [links.node(place.name), 'Node'];
    case 'queue':
      return [links.queue(place.name), 'Queue'];
    case 'compare':
      return [place.a === undefined || place.b === undefined ? links.compare : links.pair(place.a, place.b), 'Compare'];
    case 'queues':
      return [links.queues, 'Queues'];
    case 'gateway':
      return [links.gateway, 'Gateway'];
    case 'overview':
      return [links.overview, 'Overview'];
  }
}
