import { useState } from 'preact/hooks';
import type { DataOf } from '../api/graphql.ts';
import { useMay } from '../api/permissions.ts';
import { usePolledQuery } from '../api/use-query.ts';
import { count, dateAndTime } from '../format.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { RevokeForm } from '../parts/revoke-form.tsx';
import { Untrusted } from '../parts/untrusted.tsx';

type Revocation = DataOf<'revocations'>['revocations']['items'][number];

/** Lists the revocations that apply, and adds one. */
export function RevocationsPage() {
  const may = useMay();
  const [id, setId] = useState('');
  const variables = id === '' ? {} : { id };
  const { data, problem, again } = usePolledQuery('revocations', variables);
  const { items = [], total = 0 } = data?.revocations ?? {};
  return (
    <>
      <section class="card" aria-labelledby="revoke-title">
        <h1 id="revoke-title">Revocations</h1>
        {may('cluster:revoke') || may('cluster:admin') ? (
          <RevokeForm onRevoked={again} />
        ) : (
          <p class="note">Revoking needs the scope cluster:revoke.</p>
        )}
      </section>
      <section class="card" aria-labelledby="revocations-title">
        <h2 id="revocations-title">In force</h2>
        <div class="fields">
          <label>
            Find a principal or token id
            <input
              type="search"
              maxLength={300}
              spellcheck={false}
              onInput={({ currentTarget }) => setId(currentTarget.value.trim())}
            />
          </label>
        </div>
        <ErrorNotice problem={problem} />
        {data === undefined && problem === undefined && <p class="note">Loading…</p>}
        {items.length > 0 && <DataTable caption="Revocations" columns={columns} rows={items} keyOf={keyOf} />}
        {data !== undefined && (
          <p class="note">
            {total === 0 && (id === '' ? 'There are none. ' : 'None has exactly this principal or id. ')}
            {total > items.length && `These are the newest ${items.length} of ${count(total)}. `}
            The revocation files of gateways are not shown.
          </p>
        )}
      </section>
    </>
  );
}

const kinds = { PRINCIPAL: 'principal', TOKEN: 'token', SESSION: 'session (signed out)' };

const columns: readonly Column<Revocation>[] = [
  { name: 'Revoked', cell: ({ id }) => <Untrusted text={id} /> },
  { name: 'Kind', cell: ({ kind }) => kinds[kind] },
  { name: 'Since', cell: ({ createdAt }) => dateAndTime(createdAt) },
  { name: 'Until', cell: ({ expiresAt }) => dateAndTime(expiresAt) },
  { name: 'By', cell: ({ author }) => <Untrusted text={author} /> },
];

function keyOf({ kind, id, createdAt }: Revocation): string {
  return `${kind} ${createdAt} ${id}`;
}
