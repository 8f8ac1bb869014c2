import { type Anchor, type Anchors, anchorsTable, furthest, hashOfRow, rowsUpTo } from './anchors.ts';
import type { PostgresConnection } from './postgres-connection.ts';
import type { Receipt } from './receipts.ts';
import { firstTurn, releaseStatement } from './turns.ts';

/** What a route knows besides its receipts. */
export interface Known {
  readonly anchors: Anchors;
  /** An SQL condition for rows that may already be published, if a position of release 0.3.0 is not in the table. */
  readonly uncertainRows?: string;
}

export interface Published {
  readonly anchors: Anchors;
  /** The `count` of the newest receipt. */
  readonly count: number;
}

/**
 * Finds the last published rows that the table has, even after a failover or restore. Throws if the table has rows for
 * which the receipts cannot tell whether they were published. `table`: quoted. `pages`: newest first.
 */
export async function findPublished(
  connection: PostgresConnection,
  table: string,
  known: Known,
  pages: AsyncIterable<readonly Receipt[]>,
): Promise<Published> {
  let found = await findRows(connection, table, known.anchors);
  const lostAmong = (anchors: Anchors): Anchors => anchors.filter((anchor) => !found.has(anchor));
  let anchors = furthest(found.values());
  let count = 0;
  // Rows up to a lost anchor are uncertain until a receipt that begins earlier accounts for them.
  let uncertainRows = known.uncertainRows ?? rowsUpTo(lostAmong(known.anchors));
  for await (const page of pages) {
    count = Math.max(count, ...page.map((receipt) => receipt.count));
    const named = page.flatMap(({ before, rows }) => [...before, ...rows]);
    found = await findRows(connection, table, named);
    anchors = furthest([...anchors, ...found.values()]);
    const newest = page.find(({ rows }) => rows.some((row) => found.has(row)));
    const before = lostAmong((newest ?? page.at(-1))?.before ?? []);
    uncertainRows = rowsUpTo(before.filter(({ server }) => server !== newest?.rows[0]?.server));
    if (newest !== undefined) break;
  }
  await refuseAny(
    connection,
    table,
    anchors.length === 0 ? uncertainRows : `${uncertainRows} AND NOT ${rowsUpTo(anchors)}`,
  );
  return { anchors, count };
}

/** Returns the anchors whose rows the table has, each with its present `server`, which `releaseStatement` changes. */
async function findRows(connection: PostgresConnection, table: string, anchors: Anchors): Promise<Map<Anchor, Anchor>> {
  const rows = await connection.query<{ id: string; hash: string; server: string | null; turn: string | null }>(
    `SELECT id::text, ${hashOfRow} AS hash, server::text, turn::text FROM ${table}
     WHERE id = ANY (ARRAY(SELECT anchor.id FROM ${anchorsTable}))`,
    [JSON.stringify(anchors)],
  );
  const byId = new Map(rows.map((row) => [row.id, row]));
  const found = new Map<Anchor, Anchor>();
  for (const anchor of anchors) {
    const row = byId.get(anchor.id);
    if (row?.hash !== anchor.hash) continue;
    if (row.turn !== anchor.turn || row.server === null) throw rowWithNewTurn(table, anchor);
    found.set(anchor, { ...anchor, server: row.server });
  }
  return found;
}

function rowWithNewTurn(table: string, { id }: Anchor): Error {
  return new Error(
    `the published row ${id} of ${table} has lost its server or turn, so the trigger has run again; ` +
      'if it was restored, repeat that with pg_restore --disable-triggers, or delete all rows that are published ' +
      'already; if an update moved it to another partition, delete those rows, and create the trigger ' +
      'grapevine_outbox_move as in docs/how-to/postgres-outbox.md',
  );
}

/**
 * Throws if the table has a row that matches the SQL condition `uncertainRows`. Rows with `firstTurn` are exempt,
 * because an operator has released them for publishing with `releaseStatement`.
 */
async function refuseAny(connection: PostgresConnection, table: string, uncertainRows: string): Promise<void> {
  const condition = `${uncertainRows} AND turn > ${firstTurn}`;
  if ((await connection.query(`SELECT FROM ${table} WHERE ${condition} LIMIT 1`)).length === 0) return;
  throw new Error(
    `${table} is older than the route's receipts, so it cannot tell whether the rows with ${condition} were published; ` +
      `delete those that were, and to publish the others, run ${releaseStatement(table, condition)}`,
  );
}
