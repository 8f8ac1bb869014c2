import type { QueueGroup } from '../../api/queues.ts';
import { age, count, duration, milliseconds, orDash, printable } from '../../format.ts';
import { links } from '../../route.ts';
import { Facts } from '../facts.tsx';
import { Untrusted } from '../untrusted.tsx';
import { FailingShare } from './failing-share.tsx';

interface GroupProps {
  readonly group: QueueGroup;
}

/** Shows a group's current backlog and activity. */
export function GroupFigures({ group }: GroupProps) {
  const { depth, maxDepth, oldestAt, inFlight, maxInFlight, activity, retrying, deadLetters, owner } = group;
  return (
    <Facts
      isShort
      facts={[
        ['Unsettled jobs', maxDepth === null ? count(depth) : `${count(depth)} of ${count(maxDepth)}`],
        ['Oldest', orDash(oldestAt, age)],
        ['In flight', `${count(inFlight ?? 0)} of ${count(maxInFlight)}`],
        ['Done per minute', orDash(activity?.doneLastMinute, count)],
        ['Failing attempts', <FailingShare key="share" group={group} />],
        ['Retrying', count(retrying)],
        ['Dead letters', count(deadLetters)],
        ['Delivered by', owner === null ? '–' : <a href={links.node(owner)}>{owner}</a>],
      ]}
    />
  );
}

/** How a group was defined. */
export function GroupSettings({ group }: GroupProps) {
  const { topics, filter, ordered, orderAcrossAuthors, maxAttempts, rateLimit } = group;
  const topicLinks = topics.map((topic, i) => (
    <span key={topic}>
      {i > 0 && ', '}
      <a class="stranger" href={links.topic(topic)}>
        {printable(topic)}
      </a>
    </span>
  ));
  return (
    <Facts
      facts={[
        ['Topics', topicLinks],
        ['Filter', filter === null ? 'none' : <Untrusted text={conditionsOf(filter)} />],
        ['Order', ordered ? `by key${orderAcrossAuthors ? ' across authors' : ''}, one at a time` : 'none'],
        ['Attempts', `at most ${count(maxAttempts)}`],
        ['Rate limit', rateLimit === null ? 'none' : rateOf(rateLimit)],
      ]}
    />
  );
}

/** Such as `author = ada, header region = eu`. */
function conditionsOf({ headers, ...fields }: NonNullable<QueueGroup['filter']>): string {
  const ofFields = Object.entries(fields).filter(([, value]) => value !== null);
  const ofHeaders = Object.entries(headers ?? {}).map(([name, value]) => [`header ${name}`, value]);
  return [...ofFields, ...ofHeaders].map((condition) => condition.join(' = ')).join(', ');
}

function rateOf({ jobs, perMs }: NonNullable<QueueGroup['rateLimit']>): string {
  return `${count(jobs)} in ${perMs < 60_000 ? milliseconds(perMs) : duration(perMs)}`;
}
