import { documents } from '@grapevine/client/documents.ts';
import { useCallback, useState } from 'preact/hooks';
import type { Cluster } from '../api/cluster.ts';
import { addedSchema, type Message, type MessageFilter, pageSchema } from '../api/messages.ts';
import { useMay } from '../api/permissions.ts';
import { usePages } from '../api/use-pages.ts';
import { useQuery } from '../api/use-query.ts';
import { useSubscription } from '../api/use-subscription.ts';
import { printable } from '../format.ts';
import { FilterForm } from '../parts/messages/filter-form.tsx';
import { MessageList } from '../parts/messages/message-list.tsx';
import { PublishForm } from '../parts/messages/publish-form.tsx';
import { Pager } from '../parts/pager.tsx';
import { Problem } from '../parts/problem.tsx';

interface TopicPageProps {
  readonly name: string;
  readonly cluster: Cluster | undefined;
}

/** Messages on a page. Also limits the memory of the tab for a topic with thousands of messages per second. */
const pageSize = 50;

/** Shows the newest messages of a topic as they arrive, and searches the older ones. */
export function TopicPage({ name, cluster }: TopicPageProps) {
  const may = useMay();
  // Undefined while the page follows new messages.
  const [search, setSearch] = useState<{ readonly filter?: MessageFilter } | undefined>();
  return (
    <>
      <section class="card" aria-labelledby="topic-title">
        <h1 id="topic-title" class="stranger">
          {printable(name)}
        </h1>
        {may('messages:write', name) || may('messages:post', name) ? (
          <PublishForm topic={name} nodes={cluster?.nodes.map((node) => node.name) ?? []} />
        ) : (
          <p class="note">Publishing a test message needs the scope messages:write.</p>
        )}
      </section>
      <section class="card" aria-labelledby="messages-title">
        <h2 id="messages-title">
          Messages, newest first{' '}
          {search?.filter === undefined && (
            <button type="button" class="quiet" onClick={() => setSearch(search === undefined ? {} : undefined)}>
              {search === undefined ? 'Pause and browse' : 'Follow new messages'}
            </button>
          )}
        </h2>
        <FilterForm onChange={(filter) => setSearch(filter && { filter })} />
        {search === undefined ? (
          <NewMessages topic={name} />
        ) : (
          <FoundMessages key={JSON.stringify(search)} topic={name} filter={search.filter} />
        )}
      </section>
    </>
  );
}

function NewMessages({ topic }: { readonly topic: string }) {
  const { data, problem } = useQuery(pageSchema, documents.placedPage, { topic, last: pageSize });
  const [added, setAdded] = useState<readonly Message[]>([]);
  const take = useCallback(
    ({ event }: { readonly event: { readonly message: Message } }) =>
      setAdded((before) => [event.message, ...before].slice(0, pageSize)),
    [],
  );
  const { connection, problem: refusal } = useSubscription(addedSchema, documents.placedMessageAdded, { topic }, take);
  const page = data?.messages.edges.map(({ node }) => node).reverse() ?? [];
  const known = new Set(added.map(({ id }) => id));
  const messages = [...added, ...page.filter(({ id }) => !known.has(id))].slice(0, pageSize);
  return (
    <>
      <Problem problem={problem} />
      {connection === 'lost' && <p class="note">New messages appear when the connection is restored.</p>}
      {connection === 'refused' && <p class="problem">{printable(refusal ?? '')}</p>}
      {data !== undefined && messages.length === 0 && <p class="note">There are no messages yet.</p>}
      <MessageList messages={messages} />
      {messages.length === pageSize && <p class="note">These are the newest {pageSize}. Pause to browse older ones.</p>}
    </>
  );
}

function FoundMessages({ topic, filter }: { readonly topic: string; readonly filter: MessageFilter | undefined }) {
  const pages = usePages();
  const variables = { topic, filter, last: pageSize, before: pages.cursor };
  const { data, problem } = useQuery(pageSchema, documents.filteredPage, variables);
  const messages = data?.messages.edges.map(({ node }) => node).reverse() ?? [];
  const next = data?.messages.pageInfo.next;
  return (
    <>
      <Problem problem={problem} />
      {data !== undefined && messages.length === 0 && (
        <p class="note">
          {next === undefined
            ? 'No more messages match.'
            : 'No message matches in this part of the topic. Older ones may.'}
        </p>
      )}
      <MessageList messages={messages} />
      <Pager pages={pages} next={next} back="Newer messages" forward="Older messages" />
    </>
  );
}
