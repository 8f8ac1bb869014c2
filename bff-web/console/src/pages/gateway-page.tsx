import type { Figures } from '../api/figures.ts';
import type { DataOf } from '../api/graphql.ts';
import type { Sampled } from '../api/use-figures.ts';
import { usePolledQuery } from '../api/use-query.ts';
import { brief, count, printable } from '../format.ts';
import { Badge } from '../parts/badge.tsx';
import { ServiceTable } from '../parts/cluster/service-table.tsx';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';

type Gateway = DataOf<'gateways'>['cluster']['gateways'][number];
type Instance = Gateway['instances'][number];
type Route = DataOf<'routes'>['cluster']['gateways'][number]['routes'][number];

const everyMethod = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];

/** The gateways, their routes, and how each gateway judges the instances of its upstreams. */
export function GatewayPage({ figures, services = [] }: Sampled) {
  const { data, problem } = usePolledQuery('gateways', {});
  const routes = usePolledQuery('routes', {});
  const routesOf = (gateway: Gateway): readonly Route[] =>
    routes.data?.cluster.gateways.find(({ name }) => name === gateway.name)?.routes ?? [];
  return (
    <>
      <section class="card" aria-labelledby="gateways-title">
        <h1 id="gateways-title">Gateways and BFFs</h1>
        <ErrorNotice problem={problem ?? routes.problem} />
        {data === undefined && problem === undefined && <p class="note">Loading…</p>}
        {data?.cluster.services.length === 0 && (
          <p class="note">Set bffWeb.gatewayMetrics to the URL of the gateway’s metrics.</p>
        )}
        {services.length > 0 && <ServiceTable services={services} />}
      </section>
      {data?.cluster.gateways.map((gateway) => (
        <OneGateway key={gateway.name} gateway={gateway} routes={routesOf(gateway)} sample={figures.at(-1)} />
      ))}
    </>
  );
}

interface OneGatewayProps {
  readonly gateway: Gateway;
  readonly routes: readonly Route[];
  /** The newest statistics. */
  readonly sample: Figures | undefined;
}

function OneGateway({ gateway: { name, instances, troubles }, routes, sample }: OneGatewayProps) {
  const rate = (route: Route, status?: string): string => {
    const rates = sample?.gateway?.requests.filter(
      (one) => one.route === route.name && (status ?? one.status) === one.status,
    );
    return rates === undefined ? '–' : brief(rates.reduce((sum, { perSecond }) => sum + perSecond, 0));
  };
  const routeColumns: readonly Column<Route>[] = [
    { name: 'Route', cell: (route) => route.name },
    { name: 'Path', class: 'wide', cell: ({ path }) => <code class="stranger">{printable(path)}</code> },
    {
      name: 'Methods',
      cell: ({ methods }) => (everyMethod.every((one) => methods.includes(one)) ? 'all' : methods.join(', ')),
    },
    { name: 'Goes to', cell: (route) => <Target route={route} instances={instances} /> },
    { name: 'Requests/s', class: 'number', cell: (route) => rate(route) },
    { name: '5xx/s', class: 'number', cell: (route) => rate(route, '5xx') },
  ];
  return (
    <section class="card gateway" aria-label={`Gateway ${name}`}>
      <h2>
        Gateway {name}{' '}
        {troubles.map((trouble) => (
          <Badge key={trouble} tone="unreachable" words={trouble.replaceAll('-', ' ')} />
        ))}
      </h2>
      <h3>Instances</h3>
      <DataTable
        caption={`Instances at ${name}`}
        columns={instanceColumns}
        rows={instances}
        keyOf={({ upstream, url }) => `${upstream} ${url}`}
      />
      {routes.length > 0 && (
        <>
          <h3>Routes</h3>
          <DataTable caption={`Routes of ${name}`} columns={routeColumns} rows={routes} keyOf={(route) => route.name} />
          <p class="note">Rates are those of all gateways together, in the last few seconds.</p>
        </>
      )}
    </section>
  );
}

const instanceColumns: readonly Column<Instance>[] = [
  { name: 'Upstream', cell: ({ upstream }) => upstream },
  { name: 'Address', cell: ({ url }) => <code class="stranger">{url.replace(/^https?:\/\//, '')}</code> },
  {
    name: 'State',
    cell: ({ state, inUse }) => (
      <Badge tone={state === 'sound' ? 'equal' : inUse ? 'behind' : 'unreachable'} words={state} />
    ),
  },
  { name: 'Reason', class: 'wide', cell: ({ reason }) => printable(reason) },
  { name: 'Connections', class: 'number', cell: ({ connections }) => count(connections) },
  { name: 'Ejections', class: 'number', cell: ({ ejections }) => count(ejections) },
];

const ownTargets: Record<string, string> = {
  redirect: 'a redirect',
  respond: 'a fixed response',
  compose: 'other routes',
};

function Target({ route, instances }: { readonly route: Route; readonly instances: readonly Instance[] }) {
  if (route.upstream === null) return <>{ownTargets[route.action] ?? route.action}</>;
  // In a gateway with cells, an upstream is called `CELL.NAME`, whereas routes use only `NAME`.
  const all = instances.filter(({ upstream }) => `.${upstream}`.endsWith(`.${route.upstream}`));
  const used = all.filter(({ inUse }) => inUse);
  return (
    <>
      {route.upstream}{' '}
      {used.length < Math.max(1, all.length) && (
        <Badge tone="unreachable" words={`${used.length} of ${all.length} in use`} />
      )}
    </>
  );
}
