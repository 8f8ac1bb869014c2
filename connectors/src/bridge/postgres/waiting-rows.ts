import type { Delay } from '../incoming/source.ts';
import { type Anchor, type Anchors, anchorOf, anchorsTable, hasAnchor } from './anchors.ts';
import type { PostgresConnection } from './postgres-connection.ts';
import { firstTurn, horizon, releaseStatement, thisServer } from './turns.ts';

/** The rows to publish next. Ids continue across a restore, so the server whose next row has the lowest id is first. */
export interface Waiting {
  readonly server: string;
  /** Where the rows of another server continue. */
  readonly untilId: string | undefined;
  /** Set if the first row has to wait for an older transaction that is still in progress (see `turns.ts`). */
  readonly delay: Delay | undefined;
}

interface ServerState {
  readonly server: string;
  /** The id of the server's first row after the anchor, which is its last published row; null if there is none. */
  readonly nextId: string | null;
  readonly isHeld: boolean | null;
  readonly seconds: number | null;
  readonly hasRowsWithoutTurn: boolean;
  /** Whether new rows have got lower turns than older rows, or will. */
  readonly isOutOfTurn: boolean | null;
}

interface TableState {
  readonly hasAnchors: boolean;
  readonly hasRowsWithoutServer: boolean | null;
  readonly servers: readonly ServerState[] | null;
  /** The oldest transaction in progress, and its server process, which a prepared transaction does not have. */
  readonly transaction: string;
  readonly pid: number | null;
}

/**
 * The most PostgreSQL servers whose rows one table may have. The number is limited because every receipt names the last
 * published row of each server. A table gets one more server with each upgrade, or restore on a new server.
 */
const maxServers = 64;
/** New rows that each read checks for turns before the anchor: more than two batches. */
const checkedRows = 1_000;

/**
 * Returns undefined if all rows are published. Throws if the table has lost an anchor, or has rows that could be
 * skipped. `table`: quoted.
 */
export async function findWaiting(
  connection: PostgresConnection,
  table: string,
  anchors: Anchors,
): Promise<Waiting | undefined> {
  const [state] = await connection.query<TableState>(stateStatement(table), [JSON.stringify(anchors)]);
  if (state?.hasAnchors !== true) {
    throw new Error(`${table} was restored or replaced, or the row that was read last was deleted`);
  }
  const servers = state.servers ?? [];
  if (state.hasRowsWithoutServer === true || servers.some(({ hasRowsWithoutTurn }) => hasRowsWithoutTurn))
    throw rowsWithoutTurns(table);
  if (servers.length > maxServers) {
    throw new Error(
      `${table} has more than ${maxServers} values of server; delete the published rows of former servers`,
    );
  }
  const clone = servers.find(({ isOutOfTurn }) => isOutOfTurn);
  if (clone !== undefined) throw rowsOutOfTurn(table, clone.server, anchorOf(anchors, clone.server));
  const [first, second] = servers.filter(({ nextId }) => nextId !== null);
  if (first === undefined) return undefined;
  const owner = state.pid === null ? '' : ` (pid ${state.pid})`;
  const reason = `rows wait for the end of transaction ${state.transaction}${owner} in PostgreSQL`;
  const delay = first.isHeld === true ? { seconds: first.seconds ?? 0, reason } : undefined;
  return { server: first.server, untilId: second?.nextId ?? undefined, delay };
}

/** Reads only a few entries of the indexes per server. In descending order, NULL comes first. */
function stateStatement(table: string): string {
  const ofServer = `FROM ${table} WHERE server = one.server`;
  return `WITH RECURSIVE servers (server) AS (
      SELECT min(server) FROM ${table}
      UNION ALL
      SELECT (SELECT min(server) FROM ${table} WHERE server > one.server) FROM servers one WHERE server IS NOT NULL
    ), states AS (
      SELECT one.server::text, next.id::text AS "nextId", one.server = ${thisServer} AND next.turn >= ${horizon} AS "isHeld",
             CASE WHEN isfinite(next.created_at) THEN extract(epoch FROM now() - next.created_at) END AS seconds,
             last.turn IS NULL OR (SELECT min(turn) ${ofServer}) < ${firstTurn} AS "hasRowsWithoutTurn",
             one.server = ${thisServer} AND last.turn >= pg_snapshot_xmax(pg_current_snapshot())::text::bigint OR EXISTS (
               SELECT FROM (SELECT server, turn, id FROM ${table} WHERE id > anchor."maxId" ORDER BY id LIMIT ${checkedRows}) added
               WHERE server = one.server AND (turn, id) < (anchor.turn, anchor.id)
             ) AS "isOutOfTurn"
      FROM (SELECT server FROM servers WHERE server IS NOT NULL LIMIT ${maxServers + 1}) one
      LEFT JOIN ${anchorsTable} ON anchor.server = one.server
      CROSS JOIN LATERAL (SELECT turn ${ofServer} ORDER BY turn DESC LIMIT 1) last
      LEFT JOIN LATERAL (
        SELECT turn, id, created_at ${ofServer} AND (turn, id) > (coalesce(anchor.turn, 0), coalesce(anchor.id, 0))
        ORDER BY turn, id LIMIT 1
      ) next ON true
    )
    SELECT NOT EXISTS (SELECT FROM ${anchorsTable} WHERE NOT (SELECT ${hasAnchor(table)})) AS "hasAnchors",
           (SELECT server IS NULL FROM ${table} ORDER BY server DESC LIMIT 1) AS "hasRowsWithoutServer",
           (SELECT json_agg(states ORDER BY "nextId"::bigint) FROM states) AS servers,
           ${horizon} AS transaction,
           (SELECT min(pid) FROM pg_stat_activity WHERE backend_xid::text::bigint = ${horizon} % 4294967296) AS pid`;
}

function rowsWithoutTurns(table: string): Error {
  const statement = releaseStatement(table, `server IS NULL OR turn IS NULL OR turn < ${firstTurn}`);
  return new Error(
    `${table} has rows whose server and turn the trigger has not set; delete those that are published already, and to ` +
      `publish the others, run ${statement}`,
  );
}

/** The published rows keep their turns, so that the anchor is found again. The other rows follow the anchor. */
function rowsOutOfTurn(table: string, server: string, anchor: Anchor | undefined): Error {
  const turn =
    anchor &&
    `CASE WHEN (turn, id) <= (${anchor.turn}, ${anchor.id}) AND id <= ${anchor.maxId} THEN turn ELSE ${anchor.turn} + 1 END`;
  return new Error(
    `the turns in ${table} are out of order, as after a dump was restored in a clone of its server; ` +
      `run ${releaseStatement(table, `server = ${server}`, turn)}`,
  );
}
