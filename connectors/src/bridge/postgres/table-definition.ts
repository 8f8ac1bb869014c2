import { type BodyType, contentTypes } from './outbox-row.ts';
import type { PostgresConnection } from './postgres-connection.ts';
import { withParts } from './table-parts.ts';

interface Definition {
  readonly type: string | null;
  readonly encoding: string;
  readonly isReplica: boolean;
  /** `foreign` and `withoutTrigger` name the table, a partition or a child. */
  readonly foreign: string | null;
  readonly withoutTrigger: string | null;
  readonly mayHideRows: boolean;
  /** The database role of the bridge, quoted for use in SQL. */
  readonly user: string;
}

/** Bits of `pg_trigger.tgtype`. A trigger that also ran on updates would give a published row a second turn. */
const beforeEachInsertedRow = 7;
const onUpdate = 16;

/** The policies that apply when the bridge reads or deletes. The role 0 is `PUBLIC`. */
const ownPolicies = `SELECT FROM pg_policy, unnest(polroles) role
  WHERE polrelid = $1::regclass AND polcmd IN ('*', 'r', 'd') AND (role = 0 OR pg_has_role(role, 'USAGE'))`;

/** Returns the type of the bodies. Throws if the table cannot be followed safely. `table`: quoted. */
export async function checkDefinition(connection: PostgresConnection, table: string): Promise<BodyType> {
  const [found] = await connection.query<Definition>(
    `${withParts}
     SELECT (SELECT atttypid::regtype::text FROM pg_attribute WHERE attrelid = $1::regclass AND attname = 'body') AS type,
            current_setting('server_encoding') AS encoding,
            pg_is_in_recovery() OR EXISTS (
              SELECT FROM pg_subscription_rel
              WHERE srrelid IN (SELECT relid FROM parts UNION SELECT relid FROM pg_partition_ancestors($1))
            ) AS "isReplica",
            (SELECT min(relid::text) FROM parts JOIN pg_foreign_table ON ftrelid = relid) AS foreign,
            row_security_active($1::regclass) AND (
              NOT EXISTS (${ownPolicies} AND polcmd = '*' AND pg_get_expr(polqual, polrelid) = 'true')
              OR EXISTS (${ownPolicies} AND NOT polpermissive)
            ) AS "mayHideRows",
            quote_ident(current_user) AS user,
            (SELECT min(relid::text) FROM parts
             WHERE NOT EXISTS (
               SELECT FROM pg_trigger
               WHERE tgrelid = relid AND tgenabled IN ('O', 'A') AND tgqual IS NULL
                 AND tgtype & ${beforeEachInsertedRow + onUpdate} = ${beforeEachInsertedRow}
                 AND (SELECT prosrc ~* '\\mturn\\M' FROM pg_proc WHERE oid = tgfoid)
             )) AS "withoutTrigger"`,
    [table],
  );
  if (found === undefined || !isBodyType(found.type)) {
    throw new Error(`expected a column body in ${table} with one of the types ${Object.keys(contentTypes).join(', ')}`);
  }
  // In other encodings, one character can make a whole statement fail.
  if (found.encoding !== 'UTF8') throw new Error(`expected a database in UTF8, found ${found.encoding}`);
  if (found.isReplica) throw new Error(`${connection.address} has a replica of ${table}; expected the primary`);
  // The horizon says nothing about the transactions of another server.
  if (found.foreign !== null) throw new Error(`${found.foreign} is a foreign table; expected only local rows`);
  if (found.mayHideRows) {
    throw new Error(
      `row-level security could hide rows of ${table}; exempt ${found.user} from restrictive policies, and run ` +
        `CREATE POLICY bridge ON ${table} TO ${found.user} USING (true)`,
    );
  }
  if (found.withoutTrigger === null) return found.type;
  throw new Error(
    `${found.withoutTrigger} has no enabled trigger that sets server and turn on every insert, and only then, so rows ` +
      'could be skipped; create the trigger grapevine_outbox as in docs/how-to/postgres-outbox.md, or enable it with ' +
      `ALTER TABLE ${found.withoutTrigger} ENABLE TRIGGER grapevine_outbox`,
  );
}

function isBodyType(type: string | null): type is BodyType {
  return type !== null && Object.hasOwn(contentTypes, type);
}
