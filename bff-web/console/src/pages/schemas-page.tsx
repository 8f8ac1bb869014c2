import { useQuery } from '../api/use-query.ts';
import { dateAndTime, printable } from '../format.ts';
import { Body } from '../parts/body.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { Untrusted } from '../parts/untrusted.tsx';

/** Lists the JSON Schemas that messages have to match. */
export function SchemasPage() {
  const { data, problem } = useQuery('schemas', {});
  const schemas = data?.messageSchemas ?? [];
  return (
    <section class="card" aria-labelledby="schemas-title">
      <h1 id="schemas-title">Schemas</h1>
      <ErrorNotice problem={problem} />
      {data === undefined && problem === undefined && <p class="note">Loading…</p>}
      <ul class="schemas">
        {schemas.map(({ pattern, version, author, createdAt, schema }) => (
          <li key={pattern}>
            <details open={schemas.length === 1}>
              <summary>
                <b class="stranger">{printable(pattern)}</b>{' '}
                <span class="note">
                  version {version}, set on {dateAndTime(createdAt)} by <Untrusted text={author} />
                </span>
              </summary>
              <Body text={JSON.stringify(schema, null, 2)} />
            </details>
          </li>
        ))}
      </ul>
      {data !== undefined && (
        <p class="note">
          {schemas.length === 0 && 'The topics that you may read have none, so they accept any body. '}
          Set one with <code>grapevine schema set</code>.
        </p>
      )}
    </section>
  );
}
