import type { DataOf } from '../api/graphql.ts';
import { usePolledQuery } from '../api/use-query.ts';
import { count } from '../format.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { Untrusted } from '../parts/untrusted.tsx';
import { links } from '../route.ts';

type LimitedPrincipal = DataOf<'limited'>['limitedPrincipals'][number];

/** Lists who is being limited. */
export function LimitsPage() {
  const { data, problem } = usePolledQuery('limited', {});
  const rows = data?.limitedPrincipals;
  return (
    <section class="card" aria-labelledby="limits-title">
      <h1 id="limits-title">Limited principals</h1>
      <ErrorNotice problem={problem} />
      {rows === undefined && problem === undefined && <p class="note">Loading…</p>}
      {rows?.length === 0 && <p class="note">Nobody has reached a limit in the last 15 minutes.</p>}
      {rows !== undefined && rows.length > 0 && (
        <>
          <DataTable caption="Limited principals" columns={columns} rows={rows} keyOf={keyOf} />
          <p class="note">
            A row stays for 15 minutes after its last refusal. Raise the option if the use is intended, or{' '}
            <a href={links.revocations}>revoke the principal</a>.
          </p>
        </>
      )}
    </section>
  );
}

const columns: readonly Column<LimitedPrincipal>[] = [
  { name: 'Principal', cell: ({ principal }) => <Untrusted text={principal} /> },
  { name: 'Limit', cell: ({ limit }) => <code>{limit}</code> },
  { name: 'Refusals', cell: ({ refusals }) => count(refusals) },
];

function keyOf({ principal, limit }: LimitedPrincipal): string {
  return `${limit} ${principal}`;
}
