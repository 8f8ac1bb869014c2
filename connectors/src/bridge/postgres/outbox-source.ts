import { isDeepStrictEqual } from 'node:util';
import type { Publication } from '@grapevine/client/connect.ts';
import type { OutboxConfig } from '@grapevine/shared/config/connectors/outbox-schema.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import pg from 'pg';
import { anchorsAt } from '../../migrations/position-without-anchors.ts';
import type { Delay, ReceiptTopic, Source, SourceMessage, SourcePosition, Start } from '../incoming/source.ts';
import { type Anchors, anchorOf, anchorsSchema, furthest, nextAnchor } from './anchors.ts';
import { findPublished, type Known } from './find-published.ts';
import { messageOf, type OutboxRow } from './outbox-row.ts';
import { OutboxTable } from './outbox-table.ts';
import { PostgresConnection } from './postgres-connection.ts';
import { Receipts } from './receipts.ts';
import { checkDefinition } from './table-definition.ts';
import { withParts } from './table-parts.ts';
import { findWaiting, type Waiting } from './waiting-rows.ts';

/** The roles as which Supabase, Neon and the tutorial of PostgREST run requests from the web. */
const webRoles = ['anon', 'anonymous', 'authenticated', 'web_anon'];

/** In milliseconds. */
export interface OutboxTimes {
  /** Longest wait for a notification. An idle route reads the table at this interval. */
  readonly waitMs: number;
  /**
   * Timeout for connecting, and for each statement. It is generous, because converting a position that release 0.3.0
   * has saved reads the whole table once.
   */
  readonly timeoutMs: number;
}
const defaultTimes: OutboxTimes = { waitMs: 5_000, timeoutMs: 30_000 };

/** The table's trigger notifies this channel. */
const channel = 'grapevine_outbox';
/**
 * Nothing announces the end of a transaction that rows wait for. The pauses between reads grow from `minPollMs` to
 * `maxPollMs`, in milliseconds.
 */
const minPollMs = 10;
const maxPollMs = 1_000;
/** Longest pause behind a pooler, where nothing announces a commit either, in milliseconds. */
const pooledPollMs = 500;
/** A busy route reads its receipts at this interval, in milliseconds, and skips what another instance has published. */
const compareMs = 1_000;

/** The position before all rows. Positions are `TURN:ID`. */
const beginning: SourcePosition = { position: '0:0', anchors: [] };

/** Reads the rows of an outbox table that have no receipt, in order. */
export class OutboxSource implements Source {
  readonly place: string;
  start = beginning;
  /** Idempotency keys come from the rows' uuids, not from their positions. */
  readonly isRenumbered = false;
  delay: Delay | undefined;
  warning: string | undefined;
  readonly #connection: PostgresConnection;
  readonly #table: OutboxTable;
  readonly #receipts: Receipts;
  readonly #keepSeconds: number | undefined;
  readonly #waitMs: number;
  #isListening = false;
  /** The anchors after the last row that was read, and the `count` of that row's receipt. */
  #anchors: Anchors = [];
  #count = 0;
  /** The rows of the last read, each with the anchors before it. */
  #batch: { readonly row: OutboxRow; readonly before: Anchors }[] = [];
  #copied: Anchors = [];
  #nextCompareMs = 0;
  #nextDeleteMs = 0;

  private constructor(connection: PostgresConnection, config: OutboxConfig, receipts: ReceiptTopic, waitMs: number) {
    this.place = placeOf(config);
    this.#connection = connection;
    this.#table = new OutboxTable(connection, [config.schema, config.table].map(pg.escapeIdentifier).join('.'));
    this.#receipts = new Receipts(receipts);
    this.#keepSeconds = config.keepSeconds;
    this.#waitMs = waitMs;
  }

  /** Begins after the last published row that the table has. Throws if it cannot be followed safely. */
  static async open(
    config: OutboxConfig,
    start: Start,
    receipts: ReceiptTopic,
    { waitMs, timeoutMs } = defaultTimes,
  ): Promise<OutboxSource> {
    const source = new OutboxSource(await PostgresConnection.open(config, timeoutMs), config, receipts, waitMs);
    try {
      await source.#inSnapshot(() => source.#resume(start));
      source.#isListening = await source.#connection.listen(channel);
      return source;
    } catch (error) {
      await source.close();
      throw error;
    }
  }

  async next(): Promise<readonly SourceMessage[]> {
    await this.#deleteCopied();
    const endMs = performance.now() + this.#waitMs;
    for (let pollMs = this.delay ? maxPollMs : minPollMs, waitedBefore = false; ; pollMs *= 2) {
      // Taken before the read, so that a commit during the read ends the pause.
      const wakeUp = this.#connection.nextWakeUp();
      const { messages = [], delay } = await this.#inSnapshot(() => this.#read());
      if (messages.length > 0 || performance.now() >= endMs) {
        // A delay is reported only when it is seen twice. A single sighting can be a transaction of a few milliseconds.
        this.delay = waitedBefore ? delay : undefined;
        return messages;
      }
      waitedBefore = delay !== undefined;
      // While rows wait, notifications are ignored: each additional commit would cause a read that finds nothing.
      if (waitedBefore) await pause(Math.min(pollMs, maxPollMs), this.#connection.ended);
      else if (this.#isListening) await pause(Math.ceil(endMs - performance.now()) + 1, wakeUp);
      else await pause(Math.min(pollMs, pooledPollMs), this.#connection.ended);
    }
  }

  readonly receiptOf = (start: number, end: number): Publication => {
    const part = this.#batch.slice(start, end);
    const rows = part.map(({ row }) => row);
    return this.#receipts.draft(this.#count - this.#batch.length + end, part[0]?.before ?? [], rows);
  };

  acknowledge({ anchors }: SourcePosition): void {
    this.#copied = anchorsSchema.parse(anchors);
  }

  async close(): Promise<void> {
    this.#connection.close();
  }

  /** All statements of `work` see the same table, so that a failover or restore cannot come between check and read. */
  #inSnapshot<Result>(work: () => Promise<Result>): Promise<Result> {
    return this.#connection.transaction('REPEATABLE READ, READ ONLY', this.#table.name, work);
  }

  async #resume(start: Start): Promise<void> {
    await checkDefinition(this.#connection, this.#table.name);
    this.warning = await findOpenAccess(this.#connection, this.#table.name);
    const saved = typeof start === 'object' && 'place' in start ? start : undefined;
    let known: Known = { anchors: [] };
    // Anchors stay valid when the table or the database gets another name.
    if (saved?.anchors !== undefined) known = { anchors: anchorsSchema.parse(saved.anchors) };
    else if (saved?.place === this.place) known = await anchorsAt(this.#connection, this.#table.name, saved);
    await this.#compareWithReceipts(known);
    await this.#findWaiting();
    const anchors = this.#anchors;
    const isBehind =
      known.uncertainRows !== undefined ||
      furthest([...anchors, ...known.anchors]).some((one) => !anchors.includes(one));
    const { turn = '0', id = '0' } = anchors.at(-1) ?? {};
    const { position, mark } = saved === undefined || isBehind ? { position: `${turn}:${id}`, mark: undefined } : saved;
    this.start = { position, mark, anchors };
  }

  async #read(): Promise<{ readonly messages?: SourceMessage[]; readonly delay?: Delay | undefined }> {
    const bodyType = await checkDefinition(this.#connection, this.#table.name);
    let waiting = await this.#findWaiting();
    // The receipts are compared before the first batch too: a second restore can bring back published rows, and leave
    // the anchors as they are.
    const isCompared = waiting !== undefined && !waiting.delay && performance.now() >= this.#nextCompareMs;
    if (isCompared && (await this.#compareWithReceipts({ anchors: this.#anchors })))
      waiting = await this.#findWaiting();
    if (waiting === undefined || waiting.delay) return { delay: waiting?.delay };
    if (isCompared) this.#nextCompareMs = performance.now() + compareMs;
    const rows = await this.#table.read(waiting, this.#anchors, bodyType);
    this.#count += rows.length;
    this.#batch = [];
    const messages = rows.map((row) => {
      const before = this.#anchors;
      this.#batch.push({ row, before });
      this.#anchors = furthest([...before, nextAnchor(anchorOf(before, row.server), row)]);
      return { ...messageOf(row, bodyType), anchors: this.#anchors };
    });
    return { messages };
  }

  #findWaiting(): Promise<Waiting | undefined> {
    return findWaiting(this.#connection, this.#table.name, this.#anchors);
  }

  /** Returns whether the anchors have changed. */
  async #compareWithReceipts(known: Known): Promise<boolean> {
    const pages = this.#receipts.newestFirst(this.#connection.ended);
    const { anchors, count } = await findPublished(this.#connection, this.#table.name, known, pages);
    const hasChanged = !isDeepStrictEqual(anchors, this.#anchors);
    this.#anchors = anchors;
    this.#count = count;
    return hasChanged;
  }

  async #deleteCopied(): Promise<void> {
    const keepSeconds = this.#keepSeconds;
    if (keepSeconds === undefined || performance.now() < this.#nextDeleteMs) return;
    const remove = (): Promise<boolean> => this.#table.deleteBefore(this.#copied, keepSeconds);
    const hasMore = await this.#connection.transaction('READ COMMITTED', this.#table.name, remove);
    if (!hasMore) this.#nextDeleteMs = performance.now() + this.#waitMs;
  }
}

/** Does not name the server, which changes with a failover. */
function placeOf({ url, schema, table }: OutboxConfig): string {
  return `postgres:${new URL(url).pathname.slice(1)}/${encodeURIComponent(schema)}/${encodeURIComponent(table)}`;
}

/** Returns a warning if every role, or a role for requests from the web, can read or change rows. `table`: quoted. */
async function findOpenAccess(connection: PostgresConnection, table: string): Promise<string | undefined> {
  const [open] = await connection.query<{ part: string; role: string }>(
    `${withParts}
     SELECT relid::text AS part, role
     FROM parts JOIN pg_class ON oid = relid,
          (SELECT rolname FROM pg_roles WHERE rolname = ANY ($2) UNION SELECT 'public') roles (role)
     WHERE NOT relrowsecurity AND has_schema_privilege(role, relnamespace, 'USAGE')
       AND (has_any_column_privilege(role, oid, 'SELECT, INSERT, UPDATE') OR has_table_privilege(role, oid, 'DELETE'))
     ORDER BY part, role LIMIT 1`,
    [table, webRoles],
  );
  return (
    open &&
    `${open.part} is open to ${open.role}, so strangers may be able to read or publish its messages; ` +
      'enable row-level security as in docs/how-to/postgres-outbox.md, or revoke the privileges'
  );
}
