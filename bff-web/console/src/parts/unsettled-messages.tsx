import type { UnsettledMessage } from '../api/queues.ts';
import { count, dateAndTime, duration, printable, shortId, time } from '../format.ts';
import { links } from '../route.ts';
import { type Column, DataTable } from './data-table.tsx';
import { Badge } from './node-table.tsx';

/** Messages that a group has not settled, with the reason why each one waits. */
export function UnsettledMessages({ messages }: { readonly messages: readonly UnsettledMessage[] }) {
  if (messages.length === 0) return <p class="note">Every message is settled.</p>;
  return <DataTable caption="Messages that are not settled" columns={columns} rows={messages} keyOf={({ id }) => id} />;
}

const columns: readonly Column<UnsettledMessage>[] = [
  { name: 'Message', cell: ({ id }) => <MessageLink id={id} /> },
  {
    name: 'Waits for',
    class: 'reason',
    cell: (message) => (
      <>
        <Why message={message} />
        <LastFailure reason={message.reason} />
      </>
    ),
  },
  { name: 'Failed attempts', class: 'number', cell: ({ attempts }) => count(attempts) },
  { name: 'Age', class: 'number', cell: ({ publishedAt }) => duration(Date.now() - Date.parse(publishedAt)) },
  { name: 'Key', class: 'stranger', cell: ({ key }) => (key === null ? '–' : printable(key)) },
];

export function MessageLink({ id }: { readonly id: string }) {
  return (
    <a href={links.message(id)}>
      <code>{shortId(id)}…</code>
    </a>
  );
}

function LastFailure({ reason }: Pick<UnsettledMessage, 'reason'>) {
  if (reason === null || reason === '') return null;
  return (
    <>
      . The last attempt failed: <span class="stranger">{printable(reason)}</span>
    </>
  );
}

function Why({ message: { why, until, behind } }: { readonly message: UnsettledMessage }) {
  const at = until === null ? 'an unknown time' : momentOf(until);
  switch (why) {
    case 'no-worker':
      return <Badge tone="behind" words="the next worker" />;
    case 'in-flight':
      return (
        <>
          <Badge tone="equal" words="its worker" /> until {at}, or longer
        </>
      );
    case 'retry':
      return (
        <>
          <Badge tone="unreachable" words="the next attempt" /> at {at}
        </>
      );
    case 'scheduled':
      return (
        <>
          <Badge tone="waiting" words="its time" /> {at}
        </>
      );
    case 'key':
      return (
        <>
          <Badge tone="waiting" words="an earlier message" /> with its key
          {behind !== null && (
            <>
              : <MessageLink id={behind} />
            </>
          )}
        </>
      );
    case 'damaged':
      return (
        <>
          <Badge tone="unreachable" words="its repair" />: it is damaged on the node that delivers it
        </>
      );
    case 'repair':
      return (
        <>
          <Badge tone="waiting" words="the repair" /> of a damaged message that may have its key, at most until {at}
        </>
      );
    case 'previous-owner':
      return (
        <>
          <Badge tone="waiting" words="a worker" /> that may still have a message with its key, until {at}
        </>
      );
    case 'in-flight-limit':
      return (
        <>
          <Badge tone="unreachable" words="workers to finish" />: they have as many messages as the group allows
        </>
      );
    case 'rate-limit':
      return (
        <>
          <Badge tone="waiting" words="the rate limit" /> of the group, at least until {at}
        </>
      );
    case 'paused':
      return <Badge tone="unreachable" words="the group to resume" />;
    case 'recording':
      return <Badge tone="equal" words="its result to be stored" />;
    case 'backlog':
      return <Badge tone="waiting" words="many messages before it" />;
    // Later releases can add reasons.
    default:
      return <Badge tone="waiting" words={printable(why)} />;
  }
}

const dayMs = 24 * 3_600_000;

/** Most messages wait for seconds or minutes, so the date is left out if it is clear. */
function momentOf(until: string): string {
  return Math.abs(Date.parse(until) - Date.now()) < dayMs ? time(until) : dateAndTime(until);
}
