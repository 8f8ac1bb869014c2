import { outboxGuide } from '../../../fixtures/outbox-guide.ts';
import { PgBouncer } from '../../../fixtures/servers/pgbouncer.ts';
import { PostgresServer } from '../../../fixtures/servers/postgres-server.ts';

/** A row of the outbox. Its body is its number, which no other row of any history has. */
export interface Row {
  readonly number: number;
  readonly key: string;
}

export interface Dump {
  readonly rows: readonly Row[];
  /** The server from which it was taken. */
  readonly server: PostgresServer;
  readonly restore: (target: PostgresServer) => Promise<void>;
}

/** An outbox behind a pooler, with the rows that were committed in its present history. */
export class ChangingDatabase implements AsyncDisposable {
  readonly pooler: PgBouncer;
  /** In the order of their commits, with those that the route has deleted. */
  rows: readonly Row[] = [];
  server: PostgresServer;
  /** Servers keep the files of their dumps. */
  readonly #resources: AsyncDisposableStack;
  #inserted = 0;

  private constructor(resources: AsyncDisposableStack, server: PostgresServer, pooler: PgBouncer) {
    this.#resources = resources;
    this.server = server;
    this.pooler = pooler;
  }

  static async start(): Promise<ChangingDatabase> {
    await using resources = new AsyncDisposableStack();
    const server = resources.use(await PostgresServer.start());
    const pooler = resources.use(await PgBouncer.start(server));
    await pooler.query(`CREATE SCHEMA shop; SET LOCAL search_path = shop; ${outboxGuide.table}`);
    return new ChangingDatabase(resources.move(), server, pooler);
  }

  async run(statement: string): Promise<void> {
    const client = await this.server.connect();
    await client.query(statement).finally(() => client.end());
  }

  /** Commits one row for each key, in one transaction. */
  async insert(keys: readonly string[]): Promise<void> {
    const rows = keys.map((key) => ({ number: ++this.#inserted, key }));
    const values = rows.map(({ number, key }) => `('${key}', '${number}')`);
    await this.run(`INSERT INTO shop.outbox (key, body) VALUES ${values.join()}`);
    this.rows = [...this.rows, ...rows];
  }

  /** Copies the server, and returns a function that fails over to the copy, which gives out ids and turns again. */
  async standby(): Promise<() => Promise<void>> {
    const { rows } = this;
    const copy = this.#resources.use(await PostgresServer.start(this.server));
    return () => this.#switchTo(copy, rows);
  }

  async dump(): Promise<Dump> {
    return { rows: this.rows, server: this.server, restore: await this.server.dump('shop') };
  }

  async restore({ rows, restore }: Dump): Promise<void> {
    await restore(this.server);
    this.rows = rows;
  }

  /** Like `pg_upgrade`, it keeps the rows and changes the system identifier. */
  async moveToNewServer(): Promise<void> {
    const next = this.#resources.use(await PostgresServer.start());
    const { rows, restore } = await this.dump();
    await restore(next);
    await this.#switchTo(next, rows);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }

  async #switchTo(server: PostgresServer, rows: readonly Row[]): Promise<void> {
    await this.pooler.switchTo(server);
    await this.server.kill();
    this.server = server;
    this.rows = rows;
  }
}
