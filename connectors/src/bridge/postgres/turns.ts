/**
 * SQL for the columns that the trigger of docs/how-to/postgres-outbox.md sets. A row's turn is at least the id of its
 * transaction, so no row of this server can appear any more below the *horizon*, the id of the oldest transaction in
 * progress. Rows of other servers were restored, and are complete.
 */

export const thisServer = '(SELECT system_identifier FROM pg_control_system())';
export const horizon = 'pg_snapshot_xmin(pg_current_snapshot())::text::bigint';
/** The lowest id of a transaction. No trigger sets a lower turn, or this turn, because `initdb` has used this id. */
export const firstTurn = 3;

/**
 * Returns a statement for operators. The statement gives rows a new `server` value, so that they are treated as
 * restored. By default, they are then published in the order of their ids.
 */
export function releaseStatement(table: string, condition: string, turn = String(firstTurn)): string {
  return `UPDATE ${table} SET server = extract(epoch FROM now()) * 1e6, turn = ${turn} WHERE ${condition}`;
}
