import { useEffect, useRef, useState } from 'preact/hooks';
import type { Cluster } from '../api/cluster.ts';
import type { Message, MessageFilter } from '../api/messages.ts';
import { previousCursor } from '../api/page-info.ts';
import { useMay } from '../api/permissions.ts';
import { useHistoryState } from '../api/use-history-state.ts';
import { type Pages, usePages } from '../api/use-pages.ts';
import { useQuery } from '../api/use-query.ts';
import { useSubscription } from '../api/use-subscription.ts';
import { printable } from '../format.ts';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { IfReadable } from '../parts/if-readable.tsx';
import { FilterForm } from '../parts/messages/filter-form.tsx';
import { MessageList } from '../parts/messages/message-list.tsx';
import { PublishForm } from '../parts/messages/publish-form.tsx';
import { TopicState } from '../parts/messages/topic-state.tsx';
import { Pager } from '../parts/pager.tsx';

interface TopicPageProps {
  readonly name: string;
  readonly cluster: Cluster | undefined;
}

interface Search {
  readonly filter?: MessageFilter | undefined;
  /** Only the newest message of each key. */
  readonly isState?: boolean;
}

/** Messages on a page. Also limits the memory of the tab for a topic with thousands of messages per second. */
const pageSize = 50;
/**
 * Milliseconds from a lost connection to a new page. Without a pause, a browser that cannot open WebSockets would load
 * pages in a loop.
 */
const reloadMs = 2_000;
/**
 * Milliseconds between two updates of the live list. If the list were drawn once per message, it would fall behind a
 * busy topic.
 */
const drawMs = 200;

/** Shows the newest messages of a topic as they arrive, or its current state, and searches the older messages. */
export function TopicPage({ name, cluster }: TopicPageProps) {
  const may = useMay();
  const mayPublish = may('messages:write', name) || may('messages:post', name);
  // Undefined while the page follows new messages.
  const [search, setSearch] = useHistoryState<Search | undefined>('search', undefined);
  const pages = usePages('messages');
  const find = (next: Search | undefined): void => {
    setSearch(next);
    pages.first();
  };
  const isState = search?.isState === true;
  // The form watches the topic at every node, which a busy topic makes expensive.
  const [isPublishing, setPublishing] = useState(false);
  return (
    <>
      <section class="card" aria-labelledby="topic-title">
        <h1 id="topic-title" class="stranger">
          {printable(name)}
        </h1>
        {!mayPublish && <p class="note">Publishing a test message needs the scope messages:write.</p>}
        {mayPublish && !isPublishing && (
          <button type="button" onClick={() => setPublishing(true)}>
            Publish a test message…
          </button>
        )}
        {isPublishing && <PublishForm topic={name} nodes={cluster?.nodes.map((node) => node.name) ?? []} />}
      </section>
      <section class="card" aria-labelledby="messages-title">
        <h2 id="messages-title">
          {isState ? 'Current state' : 'Messages, newest first'}{' '}
          {search?.filter === undefined && !isState && (
            <button type="button" class="quiet" onClick={() => find(search === undefined ? {} : undefined)}>
              {search === undefined ? 'Pause and browse' : 'Follow new messages'}
            </button>
          )}
          <button
            type="button"
            class="quiet"
            onClick={() => find(isState ? search.filter && { filter: search.filter } : { ...search, isState: true })}
          >
            {isState ? 'Show all messages' : 'Show current state'}
          </button>
        </h2>
        <IfReadable topic={name}>
          <FilterForm
            initial={search?.filter}
            onChange={(filter) => find(isState ? { filter, isState } : filter && { filter })}
          />
          {search === undefined && <NewMessages topic={name} />}
          {isState && <TopicState topic={name} filter={search.filter} pages={pages} pageSize={pageSize} />}
          {search !== undefined && !isState && <FoundMessages topic={name} filter={search.filter} pages={pages} />}
        </IfReadable>
      </section>
    </>
  );
}

function NewMessages({ topic }: { readonly topic: string }) {
  const { data, problem, again } = useQuery('page', { topic, last: pageSize });
  if (problem !== undefined) return <ErrorNotice problem={problem} />;
  if (data === undefined) return <p class="note">Loading…</p>;
  const { edges, consistencyToken: since } = data.messages;
  return (
    <Followed key={since} topic={topic} page={edges.map(({ node }) => node).reverse()} since={since} onLost={again} />
  );
}

interface FollowedProps {
  readonly topic: string;
  /** The newest messages, and the token that covers them. */
  readonly page: readonly Message[];
  readonly since: string;
  /**
   * Loads a new page. That is faster than catching up with all messages that a busy topic has received since the last
   * page.
   */
  readonly onLost: () => void;
}

function Followed({ topic, page, since, onLost }: FollowedProps) {
  const [messages, setMessages] = useState(page);
  const newest = useRef(page);
  const { connection, problem } = useSubscription('messageAdded', { topic, since }, ({ event: { message } }) => {
    newest.current = [message, ...newest.current.filter(({ id }) => id !== message.id)].slice(0, pageSize);
  });
  useEffect(() => {
    const timer = setInterval(() => setMessages(newest.current), drawMs);
    return () => clearInterval(timer);
  }, []);
  useEffect(() => {
    // Reloads even if the connection is back when the timer fires.
    if (connection === 'lost') setTimeout(onLost, reloadMs);
  }, [connection]);
  return (
    <>
      {connection === 'refused' && <p class="problem">{printable(problem ?? '')}</p>}
      {messages.length === 0 && <p class="note">There are no messages yet.</p>}
      <MessageList messages={messages} />
      {messages.length === pageSize && <p class="note">These are the newest {pageSize}. Pause to browse older ones.</p>}
    </>
  );
}

interface FoundMessagesProps extends Search {
  readonly topic: string;
  readonly pages: Pages;
}

function FoundMessages({ topic, filter, pages }: FoundMessagesProps) {
  const variables = { topic, filter, last: pageSize, before: pages.cursor };
  const { data, problem } = useQuery('filteredPage', variables);
  const messages = data?.messages.edges.map(({ node }) => node).reverse() ?? [];
  const next = previousCursor(data?.messages.pageInfo);
  return (
    <>
      <ErrorNotice problem={problem} />
      {data === undefined && problem === undefined && <p class="note">Loading…</p>}
      {data !== undefined && messages.length === 0 && (
        <p class="note">
          {next === undefined
            ? `No ${pages.cursor === undefined ? '' : 'older '}message matches.`
            : 'No message matches in this part of the topic. Older ones may.'}
        </p>
      )}
      <MessageList messages={messages} />
      <Pager pages={pages} next={next} back="Newer messages" forward="Older messages" />
    </>
  );
}
