import { readFile } from 'node:fs/promises';
import type { OutboxConfig } from '@grapevine/shared/config/connectors/outbox-schema.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { readClientCertificates } from '@grapevine/shared/run-service/client-certificates.ts';
import pg from 'pg';

const defaultPort = 5_432;
const lockNotAvailable = '55P03';

type TransactionMode = 'REPEATABLE READ, READ ONLY' | 'READ COMMITTED';

/**
 * One connection to PostgreSQL. It is not opened again, because the primary, passwords and certificates may have
 * changed.
 */
export class PostgresConnection {
  readonly #client: pg.Client;
  readonly #timeoutMs: number;
  #wakeUp = new AbortController();
  readonly #ending = new AbortController();

  private constructor(client: pg.Client, timeoutMs: number) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
    client.on('notification', () => this.#wakeUp.abort());
    client.on('error', (error) => this.#end(error));
  }

  /** Throws if the server does not accept the connection. `timeoutMs` limits that, and each statement. */
  static async open(config: OutboxConfig, timeoutMs: number): Promise<PostgresConnection> {
    const client = new pg.Client({
      ...(await serverOptions(config)),
      application_name: 'grapevine-bridge',
      connectionTimeoutMillis: timeoutMs,
      query_timeout: timeoutMs,
    });
    const connection = new PostgresConnection(client, timeoutMs);
    await client.connect().catch((error: Error) => connection.#fail(error));
    return connection;
  }

  /** `host:port/database`. */
  get address(): string {
    const { host, port, database } = this.#client;
    return `${host}:${port}/${database}`;
  }

  /** Aborted when the connection ends. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  /** Runs one statement at a time. Any error ends the connection; its message says why PostgreSQL cannot be used. */
  async query<Row extends object>(text: string, values: readonly unknown[] = []): Promise<Row[]> {
    const { rows } = await this.#client.query<Row>(text, [...values]).catch((error: Error) => this.#fail(error));
    return rows;
  }

  /**
   * Runs the only statement of a transaction, and returns how many rows it has changed. If it meets a lock, the
   * statement changes no rows: waiting could cause a deadlock, for which PostgreSQL may abort the application's
   * transaction.
   */
  async changeUnlessLocked(table: string, text: string, values: readonly unknown[]): Promise<number> {
    try {
      await this.#client.query(`SET LOCAL lock_timeout = '10ms'; LOCK TABLE ${table} IN ROW EXCLUSIVE MODE NOWAIT`);
      return (await this.#client.query(text, [...values])).rowCount ?? 0;
    } catch (error) {
      return error instanceof pg.DatabaseError && error.code === lockNotAvailable ? 0 : this.#fail(error as Error);
    }
  }

  /**
   * Runs `work` in a transaction in which `table` cannot be altered or replaced. Settings last only as long as the
   * transaction, because a pooler gives the session to other clients afterwards. If `work` throws, the caller must
   * close the connection.
   */
  async transaction<Result>(mode: TransactionMode, table: string, work: () => Promise<Result>): Promise<Result> {
    // The reasons for the settings and the lock:
    // - Timeouts: the server does not notice that a client has given up while a statement waits for a lock.
    // - `row_security`: if it is off, every policy causes an error, even a policy that allows all rows.
    //   `checkDefinition` refuses policies that could hide rows.
    // - `jit`: compiling a statement would take longer than running it.
    // - `enable_bitmapscan`: with outdated statistics, as after a restore, a bitmap scan would fetch and sort all rows
    //   for each batch.
    // - The lock is taken before the snapshot, because a table that is rewritten after a snapshot looks empty in it.
    await this.query(`BEGIN ISOLATION LEVEL ${mode};
      SET LOCAL statement_timeout = ${this.#timeoutMs};
      SET LOCAL idle_in_transaction_session_timeout = ${this.#timeoutMs};
      SET LOCAL row_security = on;
      SET LOCAL jit = off;
      SET LOCAL enable_bitmapscan = off;
      LOCK TABLE ${table} IN ACCESS SHARE MODE`);
    const result = await work();
    await this.query('COMMIT');
    return result;
  }

  /**
   * Returns whether notifications of the channel will arrive. Behind a pooler, which announces another process id than
   * the server has, this method does not listen, because other clients would get the notifications.
   */
  async listen(channel: string): Promise<boolean> {
    const [server] = await this.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
    const isDirect = 'processID' in this.#client && this.#client.processID === server?.pid;
    if (isDirect) await this.query(`LISTEN ${channel}`);
    return isDirect;
  }

  /**
   * Returns a signal that the next notification aborts, and so does the end of the connection. Replaces the previous
   * signal.
   */
  nextWakeUp(): AbortSignal {
    if (!this.ended.aborted) this.#wakeUp = new AbortController();
    return this.#wakeUp.signal;
  }

  /** A statement in progress rejects. */
  close(): void {
    this.#end(new Error('the connection was closed'));
  }

  #fail(error: Error): never {
    this.#end(error);
    throw this.ended.reason;
  }

  #end(cause: Error): void {
    if (this.ended.aborted) return;
    // The error for a name with several addresses has only a code.
    const reason = cause.message || (cause as NodeJS.ErrnoException).code;
    this.#ending.abort(new Error(`PostgreSQL at ${this.address}: ${reason}`, { cause }));
    this.#wakeUp.abort();
    void this.#client.end();
    // `end` alone would wait for a silent server to close its side.
    this.#client.connection.stream.destroy();
  }
}

/**
 * Reads the current password and certificates. Names each option, because the library takes missing options from the
 * environment.
 */
async function serverOptions({ url, password, passwordFile, tls = {} }: OutboxConfig): Promise<pg.ClientConfig> {
  const { hostname, port, username, pathname, searchParams } = new URL(url);
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  const current = passwordFile === undefined ? password : decodeText(await readFile(passwordFile)).trim();
  return {
    host,
    port: port === '' ? defaultPort : Number(port),
    user: decodeURIComponent(username),
    database: decodeURIComponent(pathname.slice(1)),
    password: () => current || Promise.reject(new Error('the server requires a password; set passwordFile')),
    // `require` checks the certificate too.
    // Without `host`, the certificate of an IP address would be checked for the name localhost.
    ssl: searchParams.has('sslmode') && { host, ...(await readClientCertificates(tls)) },
  };
}
