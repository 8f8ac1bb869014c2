import { useEffect, useRef } from 'preact/hooks';
import { Scopes, useOwnScopes } from './api/permissions.ts';
import { signOut } from './api/session.ts';
import { Stale } from './api/stale.ts';
import { useCluster } from './api/use-cluster.ts';
import { useFigures } from './api/use-figures.ts';
import { printable, shortId } from './format.ts';
import { ComparePage } from './pages/compare-page.tsx';
import { GatewayPage } from './pages/gateway-page.tsx';
import { JobPage } from './pages/job-page.tsx';
import { LimitsPage } from './pages/limits-page.tsx';
import { MessagePage } from './pages/message-page.tsx';
import { NodePage } from './pages/node-page.tsx';
import { OverviewPage } from './pages/overview-page.tsx';
import { QueuePage } from './pages/queue-page.tsx';
import { QueuesPage } from './pages/queues-page.tsx';
import { RevocationsPage } from './pages/revocations-page.tsx';
import { SchemasPage } from './pages/schemas-page.tsx';
import { TopicPage } from './pages/topic-page.tsx';
import { TopicsPage } from './pages/topics-page.tsx';
import { CellMenu } from './parts/cell-menu.tsx';
import { ConnectionNote } from './parts/connection-note.tsx';
import { links, type Route, useRoute } from './route.ts';

const tabs = [
  { name: 'Overview', href: links.overview, pages: ['overview', 'node'] },
  { name: 'Gateway', href: links.gateway, pages: ['gateway'] },
  { name: 'Topics', href: links.topics, pages: ['topics', 'topic', 'message'] },
  { name: 'Queues', href: links.queues, pages: ['queues', 'queue', 'job'] },
  { name: 'Schemas', href: links.schemas, pages: ['schemas'] },
  { name: 'Compare', href: links.compare, pages: ['compare'] },
  { name: 'Limits', href: links.limits, pages: ['limits'] },
  { name: 'Revocations', href: links.revocations, pages: ['revocations'] },
];

/** The header and the current page. Subscribes to the cluster here, so that all pages have its current state. */
export function Shell() {
  const route = useRoute();
  const news = useCluster();
  const sampled = useFigures();
  const scopes = useOwnScopes();
  const isStale = news.cluster !== undefined && news.connection !== 'live';
  const main = useRef<HTMLElement>(null);
  const shown = JSON.stringify(route);
  const first = useRef(true);
  useEffect(() => {
    // After a change of page, keyboard and screen reader start at its beginning.
    if (!first.current) {
      // If the browser scrolled to the main element, the header would cover its top.
      main.current?.focus({ preventScroll: true });
      scrollTo(0, 0);
    }
    first.current = false;
  }, [shown]);
  useEffect(() => {
    document.title = `${titleOf(route)} · Grapevine console`;
  }, [shown]);
  return (
    <>
      <header class="bar">
        <button type="button" class="skip" onClick={() => main.current?.focus()}>
          Skip to content
        </button>
        <a class="brand" href={links.overview}>
          <Mark /> Grapevine
        </a>
        <CellMenu />
        <nav aria-label="Pages">
          {tabs.map(({ name, href, pages }) => (
            <a key={name} href={href} aria-current={pages.includes(route.page) ? 'page' : undefined}>
              {name}
            </a>
          ))}
        </nav>
        <ConnectionNote connection={news.connection} problem={news.problem} heardAt={news.heardAt} />
        <button type="button" class="quiet" onClick={() => signOut()}>
          Sign out
        </button>
      </header>
      <main ref={main} id="main" tabIndex={-1} data-stale={isStale}>
        <Scopes.Provider value={scopes}>
          <Stale.Provider value={isStale}>
            <Page route={route} news={news} sampled={sampled} />
          </Stale.Provider>
        </Scopes.Provider>
      </main>
    </>
  );
}

/** Tells tabs and entries of the history apart. */
function titleOf(route: Route): string {
  if ('name' in route) return printable(route.name);
  if ('id' in route) return `${route.page === 'job' ? 'Job' : 'Message'} ${printable(shortId(route.id))}`;
  return tabs.find(({ pages }) => pages.includes(route.page))?.name ?? '';
}

interface PageProps {
  readonly route: Route;
  readonly news: ReturnType<typeof useCluster>;
  readonly sampled: ReturnType<typeof useFigures>;
}

function Page({ route, news, sampled }: PageProps) {
  switch (route.page) {
    case 'overview':
      return <OverviewPage news={news} sampled={sampled} />;
    case 'node':
      return <NodePage key={route.name} name={route.name} cluster={news.cluster} figures={sampled.figures} />;
    case 'gateway':
      return <GatewayPage {...sampled} />;
    case 'topics':
      return <TopicsPage />;
    case 'topic':
      return <TopicPage key={route.name} name={route.name} cluster={news.cluster} />;
    case 'message':
      return <MessagePage key={route.id} id={route.id} />;
    case 'queues':
      return <QueuesPage />;
    case 'queue':
      return <QueuePage key={route.name} name={route.name} />;
    case 'job':
      return <JobPage key={`${route.group} ${route.id}`} group={route.group} id={route.id} />;
    case 'schemas':
      return <SchemasPage />;
    case 'limits':
      return <LimitsPage />;
    case 'revocations':
      return <RevocationsPage />;
    case 'compare':
      return <ComparePage a={route.a} b={route.b} cluster={news.cluster} />;
  }
}

/** Three grapes. */
function Mark() {
  return (
    <svg width="20" height="20" viewBox="0 0 20 20" aria-hidden="true">
      <circle cx="6" cy="7" r="4" />
      <circle cx="14" cy="7" r="4" />
      <circle cx="10" cy="14" r="4" />
    </svg>
  );
}
