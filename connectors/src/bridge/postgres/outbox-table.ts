import { maxBatch } from '../incoming/source.ts';
import { type Anchors, anchorOf, anchorsTable, hasAnchor, hashOfRow } from './anchors.ts';
import { type BodyType, maxRowBytes, type OutboxRow } from './outbox-row.ts';
import type { PostgresConnection } from './postgres-connection.ts';
import { firstTurn, horizon, thisServer } from './turns.ts';
import type { Waiting } from './waiting-rows.ts';

/** A batch ends with the row that exceeds this size. */
const maxBatchBytes = 4 * 1024 * 1024;
/** Rows that one statement deletes: few enough to take milliseconds. */
const maxDeleted = 5_000;

/** Reads and deletes the rows of the table of docs/how-to/postgres-outbox.md. */
export class OutboxTable {
  /** With its schema, and quoted. */
  readonly name: string;
  readonly #connection: PostgresConnection;
  /**
   * How many rows the next read selects. The number adapts to the size of recent rows, because PostgreSQL converts all
   * selected rows, including the rows that do not fit into `maxBatchBytes`.
   */
  #batchRows = maxBatch;

  constructor(connection: PostgresConnection, name: string) {
    this.name = name;
    this.#connection = connection;
  }

  /** Returns the next rows of one server, at least one. Call it in the transaction that has found `waiting`. */
  async read({ server, untilId }: Waiting, anchors: Anchors, bodyType: BodyType): Promise<OutboxRow[]> {
    const { turn = '0', id = '0' } = anchorOf(anchors, server) ?? {};
    const rows = await this.#connection.query<OutboxRow & { bytes: number }>(
      `WITH next AS (
         SELECT server, turn, id, uuid, xmin, created_at, subject, key, content_type, headers::jsonb,
                ${bodyType === 'bytea' ? 'body' : `convert_to(body::text, 'UTF8')`} AS body
         FROM ${this.name}
         WHERE server = $1::bigint AND (turn, id) > ($2::bigint, $3::bigint)
           AND turn < (SELECT CASE WHEN $1 = ${thisServer} THEN ${horizon} ELSE 9223372036854775807 END)
         ORDER BY turn, id LIMIT $4
       ), sized AS (
         SELECT *, sum(least(bytes, ${maxRowBytes})) OVER (ORDER BY turn, id) - least(bytes, ${maxRowBytes}) AS bytes_before
         FROM next, LATERAL (
           SELECT coalesce(octet_length(body), 0)::bigint + octet_length(concat(subject, key, content_type, headers)) AS bytes
         ) size
       )
       SELECT server::text, turn::text, id::text, ${hashOfRow} AS hash, uuid, bytes::float,
              CASE WHEN isfinite(created_at) THEN floor(extract(epoch FROM created_at) * 1000)::float END AS "storedMs",
              CASE WHEN bytes <= ${maxRowBytes} THEN body END AS body,
              CASE WHEN bytes <= ${maxRowBytes} THEN json_build_object(
                'subject', subject, 'key', nullif(key::text, ''), 'contentType', nullif(content_type, ''),
                'headers', CASE jsonb_typeof(headers)
                  WHEN 'object' THEN (SELECT json_object_agg(lower(name COLLATE "C"), value)
                                      FROM jsonb_each_text(headers) header (name, value) WHERE value IS NOT NULL)
                  ELSE to_json(nullif(headers::text, 'null')) END
              ) END AS content
       FROM sized WHERE bytes_before < ${maxBatchBytes} ORDER BY sized.turn, sized.id`,
      [server, turn, id, this.#batchRows],
    );
    const bytes = rows.reduce((sum, row) => sum + row.bytes, 0);
    if (bytes > 0) this.#batchRows = Math.min(maxBatch, Math.ceil((rows.length * maxBatchBytes) / bytes));
    if (rows.some(({ hash }) => hash === null)) {
      throw new Error(
        `${this.name} has rows without a uuid; give the column the default gen_random_uuid(), and run ` +
          `UPDATE ${this.name} SET uuid = DEFAULT WHERE uuid IS NULL`,
      );
    }
    const end = rows.findIndex((row, i) => i > 0 && untilId !== undefined && BigInt(row.id) > BigInt(untilId));
    return end === -1 ? rows : rows.slice(0, end);
  }

  /**
   * Deletes some of the rows before anchors that the table has, if they are older than `keepSeconds`. Returns whether
   * there may be more.
   */
  async deleteBefore(anchors: Anchors, keepSeconds: number): Promise<boolean> {
    // SKIP LOCKED would need the privilege to update.
    const deleted = await this.#connection.changeUnlessLocked(
      this.name,
      `DELETE FROM ${this.name} old USING ${anchorsTable}
       WHERE old.id = ANY (ARRAY(SELECT id FROM ${this.name} ORDER BY id LIMIT ${maxDeleted}))
         AND old.server = anchor.server AND (old.turn, old.id) < (anchor.turn, anchor.id) AND old.id <= anchor."maxId"
         AND old.turn >= ${firstTurn} AND old.created_at < now() - make_interval(secs => $2) AND ${hasAnchor(this.name)}`,
      [JSON.stringify(anchors), keepSeconds],
    );
    return deleted > 0;
  }
}
