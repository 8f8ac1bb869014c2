import { pause } from '@grapevine/shared/cluster-client/pause.ts';
import type { OutboxConfig } from '@grapevine/shared/config/outbox-schema.ts';
import type { Delay, Position, Source, SourceMessage, Start } from '../source.ts';
import { messageOf } from './outbox-row.ts';
import { beginning, OutboxTable, type TableState } from './outbox-table.ts';
import { PostgresConnection } from './postgres-connection.ts';

/** In milliseconds. */
export interface OutboxTimes {
  /** Longest wait for a notification. An idle route reads the table at this interval. */
  readonly waitMs: number;
  /** For connecting, and for each statement. Generous, because the search for restored rows reads the whole table once. */
  readonly timeoutMs: number;
}
const defaultTimes: OutboxTimes = { waitMs: 5_000, timeoutMs: 30_000 };

/** The table's trigger notifies this channel. */
const channel = 'grapevine_outbox';
/** Nothing announces the end of a transaction that rows wait for. The pauses between reads grow from the first to the second, in milliseconds. */
const [minPollMs, maxPollMs] = [10, 1_000];

/** Reads the rows of an outbox table in order. */
export class OutboxSource implements Source {
  readonly place: string;
  readonly start: Position;
  /** Rows have ids, by which the cluster recognizes those that are read again. */
  readonly isRenumbered = false;
  delay: Delay | undefined;
  readonly #connection: PostgresConnection;
  readonly #table: OutboxTable;
  readonly #keepSeconds: number | undefined;
  readonly #waitMs: number;
  #last: Position;
  #copied = beginning;
  #nextDeleteMs = 0;

  private constructor(
    connection: PostgresConnection,
    table: OutboxTable,
    config: OutboxConfig,
    start: Position,
    waitMs: number,
  ) {
    this.place = placeOf(config);
    this.start = start;
    this.#connection = connection;
    this.#table = table;
    this.#keepSeconds = config.keepSeconds;
    this.#waitMs = waitMs;
    this.#last = start;
  }

  /** Begins with the first row, unless the table still has the row that was copied last. */
  static async open(config: OutboxConfig, start: Start, { waitMs, timeoutMs } = defaultTimes): Promise<OutboxSource> {
    const connection = await PostgresConnection.open(config, timeoutMs);
    try {
      const table = await OutboxTable.open(connection, config);
      await connection.query(`LISTEN ${channel}`);
      const isOwn = typeof start === 'object' && 'place' in start && start.place === placeOf(config);
      const saved = isOwn ? { position: start.position, mark: start.mark } : beginning;
      const first = (await table.stateAt(saved)).hasPosition ? saved : beginning;
      return new OutboxSource(connection, table, config, first, waitMs);
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  async next(): Promise<readonly SourceMessage[]> {
    await this.#deleteCopied();
    const endMs = performance.now() + this.#waitMs;
    let waitedBefore = false;
    for (let pollMs = this.delay ? maxPollMs : minPollMs; ; pollMs = Math.min(2 * pollMs, maxPollMs)) {
      // Before the read, so that a commit during it ends the pause.
      const wakeUp = this.#connection.nextWakeUp();
      const messages = await this.#read();
      if (messages.length > 0) {
        this.delay = undefined;
        return messages;
      }
      const delay = await this.#findDelay();
      if (performance.now() >= endMs) {
        // Seen once, it can be a row that has committed between the two statements.
        this.delay = waitedBefore ? delay : undefined;
        return [];
      }
      waitedBefore = delay !== undefined;
      // While rows wait, notifications are ignored: each further commit would cause a read that finds nothing.
      if (waitedBefore) await pause(pollMs, this.#connection.ended);
      else await pause(Math.ceil(endMs - performance.now()) + 1, wakeUp);
    }
  }

  acknowledge(copied: Position): void {
    this.#copied = copied;
  }

  async close(): Promise<void> {
    this.#connection.close();
  }

  async #read(): Promise<SourceMessage[]> {
    const rows = await this.#table.rowsAfter(this.#last);
    const { position, mark } = rows.at(-1) ?? this.#last;
    this.#last = { position, mark };
    return rows.map((row) => messageOf(row, this.#table.bodyType));
  }

  /** Finds out why a read has returned nothing. Throws if the table does not continue from the last row. */
  async #findDelay(): Promise<Delay | undefined> {
    const state = await this.#table.stateAt(this.#last);
    if (state.hasPosition) return delayOf(state);
    throw new Error(
      `${this.#table.name} was restored or replaced, or the row that was read last was changed or deleted`,
    );
  }

  async #deleteCopied(): Promise<void> {
    if (this.#keepSeconds === undefined || performance.now() < this.#nextDeleteMs) return;
    const hasMore = await this.#table.deleteBefore(this.#copied, this.#keepSeconds);
    if (!hasMore) this.#nextDeleteMs = performance.now() + this.#waitMs;
  }
}

/** Does not name the server, which changes with a failover. */
function placeOf({ url, schema, table }: OutboxConfig): string {
  return `postgres:${new URL(url).pathname.slice(1)}/${encodeURIComponent(schema)}/${encodeURIComponent(table)}`;
}

function delayOf({ waitingSeconds: seconds, transaction, pid }: TableState): Delay | undefined {
  if (seconds === null) return undefined;
  const owner = pid === null ? '' : ` (pid ${pid})`;
  return { seconds, reason: `rows wait for the end of transaction ${transaction}${owner} in PostgreSQL` };
}
