/**
 * Converts the position of an outbox that release 0.3.0 has saved: only `TURN:ID` and a mark of that row. That release
 * read the rows of other servers first, in the order of their ids, with the turn 0.
 */

import type { SourcePosition } from '../bridge/incoming/source.ts';
import { type Anchor, bigintText, hashOfRow } from '../bridge/postgres/anchors.ts';
import type { Known } from '../bridge/postgres/find-published.ts';
import type { PostgresConnection } from '../bridge/postgres/postgres-connection.ts';
import { firstTurn, thisServer } from '../bridge/postgres/turns.ts';

const markOf = (server: string, xmin: string): string => `md5(concat_ws(' ', ${server}, uuid, ${xmin}))`;

/**
 * How far from a row's turn the row's original `xmin` is searched for. The saved mark is a hash that includes `xmin`,
 * which an update or a restore changes. The original value, the id of the inserting transaction, is nearly always
 * within this distance of the turn.
 */
const maxDistance = 10_000;

/** Returns what such a position says about the table. `table`: quoted. */
export async function anchorsAt(
  connection: PostgresConnection,
  table: string,
  { position, mark }: SourcePosition,
): Promise<Known> {
  const [turn, id] = position.split(':').map((part) => bigintText.parse(part));
  if (position === '0:0') return { anchors: [] };
  const [row] = await connection.query<{ server: string; isUnchanged: boolean }>(
    `SELECT server::text, $1 = ${markOf(thisServer, 'xmin')} AS "isUnchanged" FROM ${table}
     WHERE id = ${id} AND ($1 IN (${markOf(thisServer, 'xmin')}, ${markOf('server', 'xmin')}) OR EXISTS (
       SELECT FROM generate_series(turn - ${maxDistance}, turn + ${maxDistance}) xid
       WHERE $1 = ${markOf('server', 'xid % 4294967296')}
     ))`,
    [mark],
  );
  if (row === undefined) {
    return { anchors: [], uncertainRows: `(server <> ${thisServer} OR (turn, id) <= (${turn}, ${id}))` };
  }
  const isByTurn = turn === '0' ? 'false' : `server = ${row.server}`;
  const anchors = await connection.query<Anchor>(
    `WITH published AS (
       SELECT server, turn, id, uuid, max(id) OVER earlier AS max_id FROM ${table}
       WHERE ${isByTurn} AND (turn, id) <= (${turn}, ${id}) OR NOT ${isByTurn} AND server <> ${thisServer}
       WINDOW earlier AS (PARTITION BY server ORDER BY turn, id)
     )
     SELECT DISTINCT ON (published.server) server::text, turn::text, id::text, ${hashOfRow} AS hash,
            -- After a restore, a row with a higher id and a lower turn may be new.
            (CASE WHEN $1 THEN max_id ELSE least(max_id, ${id}) END)::text AS "maxId"
     FROM published WHERE (${isByTurn} OR max_id <= ${id}) AND turn >= ${firstTurn}
     ORDER BY published.server, published.turn DESC, published.id DESC`,
    [row.isUnchanged],
  );
  return { anchors };
}
