/**
 * The statements for the table of docs/postgres-outbox.md.
 *
 * Rows are read in the order of `turn` and `id`. A row's turn is at least the id of its transaction, so no row can appear any more below the
 * *horizon*, the id of the oldest transaction in progress. Transaction ids mean nothing on another server: rows that were *restored* from one
 * count as turn 0.
 */
import type { OutboxConfig } from '@grapevine/shared/config/outbox-schema.ts';
import pg from 'pg';
import { maxBatch, type Position } from '../source.ts';
import { type BodyType, contentTypes, maxRowBytes, type OutboxRow } from './outbox-row.ts';
import type { PostgresConnection } from './postgres-connection.ts';

/** The position before all rows. Positions are `TURN:ID`. */
export const beginning: Position = { position: '0:0' };

/** A batch ends with the row that exceeds this size. */
const maxBatchBytes = 4 * 1024 * 1024;
/** Rows that one statement deletes: few enough to take milliseconds. */
const maxDeleted = 5_000;

const thisServer = '(SELECT system_identifier FROM pg_control_system())';
const horizon = 'pg_snapshot_xmin(pg_current_snapshot())::text::bigint';
/** A restore writes each row again, so that the system column `xmin` changes although the content is the same. */
const markOfRow = `md5(concat_ws(' ', ${thisServer}, uuid, xmin))`;

/** What the table has at and after a position. */
export interface TableState {
  /** Whether the row at the position is still the one that was read there. If so, all rows before it were read too. */
  readonly hasPosition: boolean;
  /** The age of the next row, whether it is below the horizon or not; null if there is none. */
  readonly waitingSeconds: number | null;
  /** The oldest transaction in progress, and its server process, which a prepared transaction does not have. */
  readonly transaction: string;
  readonly pid: number | null;
}

export class OutboxTable {
  /** With its schema, and quoted. */
  readonly name: string;
  readonly bodyType: BodyType;
  readonly #connection: PostgresConnection;
  /** Follows the size of recent rows, because the server converts all that a statement selects, also those that do not fit. */
  #batchRows = maxBatch;

  private constructor(connection: PostgresConnection, name: string, bodyType: BodyType) {
    this.name = name;
    this.bodyType = bodyType;
    this.#connection = connection;
  }

  /** Throws if the table does not exist, or cannot be read safely. */
  static async open(connection: PostgresConnection, { schema, table }: OutboxConfig): Promise<OutboxTable> {
    const name = [schema, table].map(pg.escapeIdentifier).join('.');
    const [found] = await connection.query<{ type: string; encoding: string; isReplica: boolean }>(
      `SELECT atttypid::regtype::text AS type, current_setting('server_encoding') AS encoding,
              pg_is_in_recovery() OR EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = attrelid) AS "isReplica"
       FROM pg_attribute WHERE attrelid = $1::regclass AND attname = 'body'`,
      [name],
    );
    if (found === undefined || !isBodyType(found.type)) {
      throw new Error(
        `expected a column body in ${name} with one of the types ${Object.keys(contentTypes).join(', ')}`,
      );
    }
    // In other encodings, one character can make a whole statement fail.
    if (found.encoding !== 'UTF8') throw new Error(`expected a database in UTF8, found ${found.encoding}`);
    if (found.isReplica) throw new Error(`${connection.address} has a replica of ${name}; expected the primary`);
    return new OutboxTable(connection, name, found.type);
  }

  /** Returns the next rows below the horizon; none if the table does not have the position. */
  async rowsAfter(at: Position): Promise<OutboxRow[]> {
    const columns = `id, uuid, xmin, created_at, subject, key, content_type, headers,
      ${this.bodyType === 'bytea' ? 'body' : `convert_to(body::text, 'UTF8')`} AS body`;
    const rows = await this.#connection.query<OutboxRow & { bytes: number }>(
      `WITH next AS (
         (SELECT 0 AS turn, ${columns} FROM ${this.name}
          WHERE $1::bigint = 0 AND server <> ${thisServer} AND id > $2::bigint ORDER BY id LIMIT $4)
         UNION ALL
         (SELECT turn, ${columns} FROM ${this.name}
          WHERE server = ${thisServer} AND (turn, id) > ($1, $2) AND turn < (SELECT ${horizon})
          ORDER BY turn, id LIMIT $4)
         ORDER BY turn, id LIMIT $4
       ), sized AS (
         SELECT *, sum(least(bytes, ${maxRowBytes})) OVER (ORDER BY turn, id) - least(bytes, ${maxRowBytes}) AS bytes_before
         FROM next, LATERAL (
           SELECT coalesce(octet_length(body), 0)::bigint + octet_length(concat(subject, key, content_type, headers)) AS bytes
         ) size
       )
       SELECT turn || ':' || id AS position, ${markOfRow} AS mark, uuid, bytes::float,
              floor(extract(epoch FROM created_at) * 1000)::float AS "storedMs",
              CASE WHEN bytes <= ${maxRowBytes} THEN body END AS body,
              CASE WHEN bytes <= ${maxRowBytes} THEN json_build_object(
                'subject', subject, 'key', key, 'contentType', content_type,
                'headers', CASE jsonb_typeof(headers)
                  WHEN 'object' THEN (SELECT json_object_agg(lower(name), value)
                                      FROM jsonb_each_text(headers) header (name, value) WHERE value IS NOT NULL)
                  ELSE to_json(nullif(headers::text, 'null')) END
              ) END AS content
       FROM sized WHERE bytes_before < ${maxBatchBytes} AND ${this.#hasPosition} ORDER BY turn, id`,
      [...valuesOf(at), this.#batchRows],
    );
    const bytes = rows.reduce((sum, row) => sum + row.bytes, 0);
    if (bytes > 0) this.#batchRows = Math.min(maxBatch, Math.ceil((rows.length * maxBatchBytes) / bytes));
    return rows;
  }

  /** Throws if rows have turns that this server has not reached: they would wait, and new rows would overtake them. */
  async stateAt(at: Position): Promise<TableState> {
    const rowsOfServer = `${this.name} WHERE server = ${thisServer}`;
    const [state] = await this.#connection.query<TableState & { isAhead: boolean | null }>(
      `SELECT ${this.#hasPosition} AS "hasPosition", ${horizon} AS transaction,
              (SELECT extract(epoch FROM now() - created_at)::float FROM ${rowsOfServer} AND (turn, id) > ($1, $2)
               ORDER BY turn, id LIMIT 1) AS "waitingSeconds",
              (SELECT min(pid) FROM pg_stat_activity
               WHERE backend_xid::text::bigint = ${horizon} % 4294967296) AS pid,
              (SELECT max(turn) FROM ${rowsOfServer}) >= pg_snapshot_xmax(pg_current_snapshot())::text::bigint AS "isAhead"`,
      valuesOf(at),
    );
    if (state !== undefined && state.isAhead !== true) return state;
    throw new Error(`rows were restored from a clone of this server; run UPDATE ${this.name} SET server = 0`);
  }

  /**
   * Deletes some of the rows before a position that are older than `keepSeconds`; none if the table does not have the position. Returns whether
   * there may be more.
   */
  async deleteBefore(at: Position, keepSeconds: number): Promise<boolean> {
    const deleted = await this.#connection.query(
      `DELETE FROM ${this.name}
       WHERE id = ANY (ARRAY(SELECT id FROM ${this.name} ORDER BY id LIMIT ${maxDeleted}))
         AND (CASE WHEN server = ${thisServer} THEN turn ELSE 0 END, id) < ($1::bigint, $2::bigint)
         AND created_at < now() - make_interval(secs => $4) AND ${this.#hasPosition}
       RETURNING id`,
      [...valuesOf(at), keepSeconds],
    );
    return deleted.length > 0;
  }

  /** A condition on `valuesOf` a position. As a part of another statement, it sees the same table as that. */
  get #hasPosition(): string {
    return `(($1::bigint, $2::bigint) = (0, 0) OR EXISTS (SELECT FROM ${this.name} WHERE id = $2 AND ${markOfRow} = $3))`;
  }
}

/** `$1` is the turn, `$2` the id, and `$3` the mark. */
function valuesOf({ position, mark }: Position): unknown[] {
  return [...position.split(':'), mark];
}

function isBodyType(type: string): type is BodyType {
  return Object.hasOwn(contentTypes, type);
}
