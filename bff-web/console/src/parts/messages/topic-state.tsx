import type { MessageFilter } from '../../api/messages.ts';
import { previousCursor } from '../../api/page-info.ts';
import type { Pages } from '../../api/use-pages.ts';
import { usePolledQuery } from '../../api/use-query.ts';
import { ErrorNotice } from '../error-notice.tsx';
import { Pager } from '../pager.tsx';
import { MessageList } from './message-list.tsx';

interface TopicStateProps {
  readonly topic: string;
  readonly filter: MessageFilter | undefined;
  readonly pages: Pages;
  readonly pageSize: number;
}

/** The newest message of each key of a topic, kept up to date. */
export function TopicState({ topic, filter, pages, pageSize }: TopicStateProps) {
  const variables = { topic, filter, newestPerKey: true, last: pageSize, before: pages.cursor };
  const { data, problem } = usePolledQuery('filteredPage', variables);
  const messages = data?.messages.edges.map(({ node }) => node).reverse() ?? [];
  const next = previousCursor(data?.messages.pageInfo);
  return (
    <>
      <ErrorNotice problem={problem} />
      <p class="note">
        The newest message of each key, last changed first. Messages without a key are no part of the state, and an
        empty body deletes a key.
      </p>
      {data === undefined && problem === undefined && <p class="note">Loading…</p>}
      {data !== undefined && messages.length === 0 && (
        <p class="note">{next === undefined ? 'No key was found.' : 'No key matches in this part of the state.'}</p>
      )}
      <MessageList messages={messages} />
      <Pager pages={pages} next={next} back="Newer keys" forward="Older keys" />
    </>
  );
}
