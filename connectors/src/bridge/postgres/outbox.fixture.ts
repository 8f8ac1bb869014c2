import type { OutboxConfig } from '@grapevine/shared/config/connectors/outbox-schema.ts';
import { outboxGuide } from '@grapevine/test/fixtures/outbox-guide.ts';
import type { PostgresServer } from '@grapevine/test/fixtures/servers/postgres-server.ts';
import type pg from 'pg';

let count = 0;

export interface TestOutbox {
  readonly config: OutboxConfig;
  /** With its schema. */
  readonly table: string;
  /** Inserts a row with the key `key`, by default through the connection that has created the table. */
  add(body: string, client?: Pick<pg.Client, 'query'>): Promise<unknown>;
}

/** The table of the guide with the partitions `current` and `archive`. The latter has the partition `leaf`. */
export const partitioned = `${outboxGuide.table
  .replace(' PRIMARY KEY', '')
  .replace('\n);', ', archived boolean NOT NULL DEFAULT false) PARTITION BY LIST (archived);')}
  CREATE TABLE current PARTITION OF outbox FOR VALUES IN (false);
  CREATE TABLE archive PARTITION OF outbox FOR VALUES IN (true) PARTITION BY RANGE (id);
  CREATE TABLE leaf PARTITION OF archive DEFAULT;`;

/** Creates the table of the guide in a new schema, with another type for its bodies. */
export async function addOutbox(
  server: PostgresServer,
  admin: Pick<pg.Client, 'query'>,
  bodyType = 'text',
  statements = outboxGuide.table,
): Promise<TestOutbox> {
  const schema = `schema_${++count}`;
  const table = `${schema}.outbox`;
  const definition = statements.replace('jsonb', bodyType);
  await admin.query(`CREATE SCHEMA ${schema}; SET LOCAL search_path = ${schema}; ${definition}`);
  return {
    config: { url: server.url(), schema, table: 'outbox' },
    table,
    add: (body, client = admin) => client.query(`INSERT INTO ${table} (key, body) VALUES ('key', $1)`, [body]),
  };
}
