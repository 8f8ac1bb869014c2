import { type BodyType, contentTypes } from './outbox-row.ts';
import type { PostgresConnection } from './postgres-connection.ts';

interface Definition {
  readonly type: string | null;
  readonly encoding: string;
  readonly isReplica: boolean;
  /** The table, or one of its partitions. */
  readonly withoutTrigger: string | null;
}

/** Bits of `pg_trigger.tgtype`. A trigger that also ran on updates would give a published row a second turn. */
const [beforeEachInsertedRow, onUpdate] = [7, 16];

/** Returns the type of the bodies. Throws if the table cannot be followed safely. `table`: quoted. */
export async function checkDefinition(connection: PostgresConnection, table: string): Promise<BodyType> {
  const [found] = await connection.query<Definition>(
    `SELECT (SELECT atttypid::regtype::text FROM pg_attribute WHERE attrelid = $1::regclass AND attname = 'body') AS type,
            current_setting('server_encoding') AS encoding,
            pg_is_in_recovery() OR EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = $1::regclass) AS "isReplica",
            (SELECT min(relid::text) FROM (SELECT $1::regclass UNION SELECT relid FROM pg_partition_tree($1)) part (relid)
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
  if (found.withoutTrigger === null) return found.type;
  throw new Error(
    `${found.withoutTrigger} has no enabled trigger that sets server and turn on every insert, and only then, so rows ` +
      'could be skipped; create the trigger grapevine_outbox as in docs/postgres-outbox.md, or enable it with ' +
      `ALTER TABLE ${found.withoutTrigger} ENABLE TRIGGER grapevine_outbox`,
  );
}

function isBodyType(type: string | null): type is BodyType {
  return type !== null && Object.hasOwn(contentTypes, type);
}
