import type { Service } from '../../api/figures.ts';
import { count, dateAndTime, duration, orDash } from '../../format.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { Badge } from './node-table.tsx';
import { Release } from './release.tsx';

/** Milliseconds before its end from which a certificate is shown as a problem: two weeks, as for the alert. */
const warnBeforeMs = 14 * 86_400_000;

/** Lists the gateways and the BFFs behind them. */
export function ServiceTable({ services }: { readonly services: readonly Service[] }) {
  const keyOf = ({ kind, name, url }: Service): string => `${kind} ${name} ${url}`;
  return <DataTable caption="Gateways and BFFs" columns={columns} rows={services} keyOf={keyOf} />;
}

const columns: readonly Column<Service>[] = [
  { name: 'Service', cell: ({ kind, name }) => (kind === 'gateway' ? 'Gateway' : `BFF ${name}`) },
  {
    name: 'Address',
    cell: ({ kind, name, url }) => <code>{kind === 'gateway' ? name : url.replace(/^https?:\/\//, '')}</code>,
  },
  {
    name: 'State',
    cell: ({ available }) => (
      <Badge tone={available ? 'equal' : 'unreachable'} words={available ? 'available' : 'unavailable'} />
    ),
  },
  { name: 'Connections', class: 'number', cell: ({ connections }) => orDash(connections, count) },
  { name: 'Subscribers', class: 'number', cell: ({ subscribers }) => orDash(subscribers, count) },
  {
    name: 'Version',
    cell: ({ available, version, commit }) => (available ? <Release version={version} commit={commit} /> : '–'),
  },
  {
    name: 'Certificate',
    cell: ({ certificates }) => {
      const [first] = certificates.toSorted((a, b) => Date.parse(a.expiresAt) - Date.parse(b.expiresAt));
      return first === undefined ? '–' : <Expiry expiresAt={first.expiresAt} />;
    },
  },
];

function Expiry({ expiresAt }: { readonly expiresAt: string }) {
  const leftMs = Date.parse(expiresAt) - Date.now();
  if (leftMs <= 0) return <Badge tone="forked" words={`expired on ${dateAndTime(expiresAt)}`} />;
  if (leftMs < warnBeforeMs) return <Badge tone="behind" words={`expires in ${duration(leftMs)}`} />;
  return <>until {dateAndTime(expiresAt).slice(0, 10)}</>;
}
