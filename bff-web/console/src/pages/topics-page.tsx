import type { Topic } from '../api/messages.ts';
import { nextCursor } from '../api/page-info.ts';
import { useHistoryState } from '../api/use-history-state.ts';
import { usePages } from '../api/use-pages.ts';
import { usePolledQuery } from '../api/use-query.ts';
import { count, dateAndTime, printable } from '../format.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { GoTo } from '../parts/go-to.tsx';
import { Pager } from '../parts/pager.tsx';
import { links } from '../route.ts';

/** Lists topics, and opens messages by id and topics by name. */
export function TopicsPage() {
  const [typed, setTyped] = useHistoryState('prefix', '');
  const prefix = typed.trim();
  const pages = usePages('topics');
  const { data, problem } = usePolledQuery('topics', { pattern: `${prefix}*`, after: pages.cursor });
  const topics = data?.topics.edges.map(({ node }) => node) ?? [];
  const search = (text: string): void => {
    setTyped(text);
    pages.first();
  };
  return (
    <>
      <section class="card" aria-labelledby="find-title">
        <h1 id="find-title">Topics and messages</h1>
        <div class="finders">
          <GoTo label="Message by id" placeholder="64 hexadecimal digits" to={links.message} />
          <GoTo label="Topic by name" placeholder="such as orders" to={links.topic} />
        </div>
      </section>
      <section class="card" aria-labelledby="topics-title">
        <h2 id="topics-title">Topics</h2>
        <div class="fields">
          <label>
            Name starts with
            <input
              type="search"
              maxLength={199}
              spellcheck={false}
              value={typed}
              onInput={({ currentTarget }) => search(currentTarget.value)}
            />
          </label>
        </div>
        <ErrorNotice problem={problem} />
        {data === undefined && problem === undefined && <p class="note">Loading…</p>}
        {data !== undefined && topics.length === 0 && (
          <p class="note">
            {prefix === ''
              ? 'There are no topics yet that you may read. One appears with its first message.'
              : 'No topic matches.'}
          </p>
        )}
        {topics.length > 0 && <DataTable caption="Topics" columns={columns} rows={topics} keyOf={({ name }) => name} />}
        <Pager pages={pages} next={nextCursor(data?.topics.pageInfo)} back="Previous topics" forward="Next topics" />
      </section>
    </>
  );
}

const columns: readonly Column<Topic>[] = [
  {
    name: 'Topic',
    cell: ({ name }) => (
      <a class="stranger" href={links.topic(name)}>
        {printable(name)}
      </a>
    ),
  },
  { name: 'Messages', class: 'number', cell: ({ count: messages }) => count(messages) },
  { name: 'Last message', cell: ({ lastMessageAt }) => dateAndTime(lastMessageAt) },
];
