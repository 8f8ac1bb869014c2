import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type pg from 'pg';
import type { PostgresServer } from '../../../fixtures/servers/postgres-server.ts';
import { until } from '../../../fixtures/until.ts';

const keys = 2_000;
const maxKeysPerTransaction = 19;
const [longShare, rolledBackShare] = [0.02, 0.1];
const longMs = 1_000;
const reconnectMs = 120_000;

/**
 * The application's own table. The versions of an account are the order of its commits, and their sum is the number of
 * committed rows.
 */
export const accountsTable = `CREATE TABLE accounts AS SELECT id, 0 AS version FROM generate_series(1, ${keys}) id;
  ALTER TABLE accounts ADD PRIMARY KEY (id)`;

/** The body of a row. */
export interface Change {
  readonly version: number;
  /** False in a transaction that is rolled back. */
  readonly commits: boolean;
}

/** The rows are old enough to be deleted as soon as they are published. */
const change = `WITH changed AS (
    UPDATE accounts SET version = version + 1
    WHERE id = ANY (ARRAY(SELECT id FROM accounts WHERE id = ANY ($1) ORDER BY id FOR UPDATE)) RETURNING id, version
  )
  INSERT INTO outbox (key, body, created_at)
  SELECT id, jsonb_build_object('version', version, 'commits', $2::boolean), now() - interval '1 hour' FROM changed`;

/** What the writers have done. A transaction that failed may have committed. */
export interface Written {
  rows: number;
  committed: number;
  rolledBack: number;
  long: number;
  failed: number;
}

/**
 * Runs one transaction after the other while `wantsMore` resolves with true. Connects again when the server is killed.
 */
export async function writeRows(
  server: PostgresServer,
  random: Random,
  written: Written,
  wantsMore: () => Promise<boolean>,
): Promise<void> {
  let client: pg.Client | undefined;
  while (await wantsMore()) {
    client ??= await until('PostgreSQL accepts a writer', () => server.connect(), reconnectMs);
    try {
      await transact(client, random, written);
    } catch (error) {
      // The server reports its own end as a warning or a fatal error.
      if ((error as pg.DatabaseError).severity === 'ERROR') throw error;
      written.failed += 1;
      await client.end();
      client = undefined;
    }
  }
  await client?.end();
}

async function transact(client: pg.Client, random: Random, written: Written): Promise<void> {
  const upTo = (max: number): number => 1 + Math.floor(random.float() * max);
  const accounts = Array.from({ length: upTo(maxKeysPerTransaction) }, () => upTo(keys));
  const commits = random.float() >= rolledBackShare;
  const isLong = random.float() < longShare;
  // The transaction gets its id before its locks, so that the ids have another order than the commits.
  await client.query('BEGIN; SELECT pg_current_xact_id()');
  if (isLong) await delay(random.float() * longMs);
  const { rowCount } = await client.query(change, [accounts, commits]);
  if (isLong) await delay(random.float() * longMs);
  await client.query(commits ? 'COMMIT' : 'ROLLBACK');
  if (commits) written.rows += rowCount ?? 0;
  written[commits ? 'committed' : 'rolledBack'] += 1;
  if (isLong) written.long += 1;
}
