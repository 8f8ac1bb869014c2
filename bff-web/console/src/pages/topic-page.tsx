import { documents } from '@grapevine/client/documents.ts';
import { useCallback, useState } from 'preact/hooks';
import type { Cluster } from '../api/cluster.ts';
import { addedSchema, type Message, pageSchema } from '../api/messages.ts';
import { useQuery } from '../api/use-query.ts';
import { useSubscription } from '../api/use-subscription.ts';
import { printable } from '../format.ts';
import { MessageList } from '../parts/message-list.tsx';
import { Problem } from '../parts/problem.tsx';
import { PublishForm } from '../parts/publish-form.tsx';

interface TopicPageProps {
  readonly name: string;
  readonly cluster: Cluster | undefined;
}

/** Number of messages to show. Limits the memory of the tab for a topic with thousands of messages per second. */
const shownMessages = 50;

/** Shows the newest messages of a topic as they arrive. */
export function TopicPage({ name, cluster }: TopicPageProps) {
  const { data, problem } = useQuery(pageSchema, documents.placedPage, { topic: name, last: shownMessages });
  const [added, setAdded] = useState<readonly Message[]>([]);
  const take = useCallback(
    ({ event }: { readonly event: { readonly message: Message } }) =>
      setAdded((before) => [event.message, ...before].slice(0, shownMessages)),
    [],
  );
  const { connection, problem: refusal } = useSubscription(
    addedSchema,
    documents.placedMessageAdded,
    { topic: name },
    take,
  );
  const page = data?.messages.edges.map(({ node }) => node).reverse() ?? [];
  const known = new Set(added.map(({ id }) => id));
  const messages = [...added, ...page.filter(({ id }) => !known.has(id))].slice(0, shownMessages);
  return (
    <>
      <section class="card" aria-labelledby="topic-title">
        <h1 id="topic-title" class="stranger">
          {printable(name)}
        </h1>
        <PublishForm topic={name} nodes={cluster?.nodes.map((node) => node.name) ?? []} />
      </section>
      <section class="card" aria-labelledby="messages-title">
        <h2 id="messages-title">Newest messages</h2>
        <Problem problem={problem} />
        {connection === 'lost' && <p class="note">New messages appear when the connection is restored.</p>}
        {connection === 'refused' && <p class="problem">{printable(refusal ?? '')}</p>}
        {data !== undefined && messages.length === 0 && <p class="note">There are no messages yet.</p>}
        <MessageList messages={messages} />
      </section>
    </>
  );
}
