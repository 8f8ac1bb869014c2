import type { PostgresConnection } from './postgres-connection.ts';
import { withParts } from './table-parts.ts';

/** The roles as which Supabase, Neon and the tutorial of PostgREST run requests from the web. */
const webRoles = ['anon', 'anonymous', 'authenticated', 'web_anon'];

/** Returns a warning if every role, or one for requests from the web, can read or change rows. `table`: quoted. */
export async function findOpenAccess(connection: PostgresConnection, table: string): Promise<string | undefined> {
  const [open] = await connection.query<{ part: string; role: string }>(
    `${withParts}
     SELECT relid::text AS part, role
     FROM parts JOIN pg_class ON oid = relid,
          (SELECT rolname FROM pg_roles WHERE rolname = ANY ($2) UNION SELECT 'public') roles (role)
     WHERE NOT relrowsecurity AND has_schema_privilege(role, relnamespace, 'USAGE')
       AND (has_any_column_privilege(role, oid, 'SELECT, INSERT, UPDATE') OR has_table_privilege(role, oid, 'DELETE'))
     ORDER BY part, role LIMIT 1`,
    [table, webRoles],
  );
  return (
    open &&
    `${open.part} is open to ${open.role}, so strangers may be able to read or publish its messages; ` +
      'enable row-level security as in docs/connect/postgres-outbox.md, or revoke the privileges'
  );
}
