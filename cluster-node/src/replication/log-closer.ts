import type { Logger } from 'pino';
import type { Task } from '../background/scheduler.ts';
import type { ClosedLogs } from '../closed-logs/closed-logs.ts';
import { type ClosingRecord, closingRecord, maxLogsPerClosing } from '../closed-logs/closing-record.ts';
import type { EntryDraft } from '../log/entry-draft.ts';
import type { Replica } from './core/replica.ts';

/** Time between two searches for logs to close, in milliseconds. */
const everyMs = 5_000;
/**
 * The number of logs of departed nodes that must accumulate before they are closed. Until then, each such log takes 30
 * characters in tokens and 22 bytes in datagrams. Most clusters never reach this number, and for fewer logs the records
 * would cost more than they save.
 */
const fewestLogs = 16;

export interface LogCloserParts {
  readonly replica: Pick<Replica, 'membership' | 'flushed' | 'heldBy' | 'mayWrite'>;
  readonly closedLogs: ClosedLogs;
  /** Appends records to this node's own log. Resolves once they are flushed. */
  readonly append: (records: readonly EntryDraft[]) => Promise<unknown>;
  readonly logger: Logger;
  readonly fewestLogs?: number;
}

/**
 * Closes the logs of nodes that are gone: dead or left for so long that the cluster has forgotten them, or replaced by
 * a node with the same name. One of the members closes the logs for all members. If two members do so because they do
 * not know of each other, only a few bytes are wasted.
 */
export class LogCloser implements Task {
  readonly name = 'closing logs';
  readonly everyMs = everyMs;
  readonly #parts: LogCloserParts;
  readonly #fewestLogs: number;

  constructor(parts: LogCloserParts) {
    this.#parts = parts;
    this.#fewestLogs = parts.fewestLogs ?? fewestLogs;
    parts.closedLogs.copied(parts.replica.membership.self.origin, 0);
  }

  async step(stop: AbortSignal): Promise<undefined> {
    while (!stop.aborted && (await this.close()));
  }

  /** Writes one record if there are logs to close. Returns whether it did. */
  async close(): Promise<boolean> {
    this.#noteCopies();
    const record = this.#next();
    if (record === undefined) return false;
    const { replica, append, logger } = this.#parts;
    await append([closingRecord(replica.membership.self.name, record)]);
    logger.info({ logs: record.logs.length }, 'closed the logs of nodes that are gone');
    return true;
  }

  /** Lets vectors name this node's closings once another node has them, or at once if there is no other node. */
  #noteCopies(): void {
    const { replica, closedLogs } = this.#parts;
    const [self, ...others] = replica.membership.records();
    const sizes = others.map(({ origin }) => replica.heldBy(origin));
    if (self !== undefined)
      closedLogs.copied(self.origin, sizes.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...sizes));
  }

  #next(): ClosingRecord | undefined {
    const { replica, closedLogs } = this.#parts;
    const { membership, flushed } = replica;
    const members = membership.records();
    const { origin: self } = membership.self;
    const isFirst = members.every(({ origin, state }) => state !== 'alive' || origin >= self);
    if (!replica.mayWrite || !isFirst) return undefined;
    const continued = closedLogs.continuedBy(self);
    if (continued === undefined) return undefined;
    const ofMembers = new Set(members.map(({ origin }) => origin));
    const logs = Array.from(flushed.vector, ([origin, size]) => ({ origin, size })).filter(
      ({ origin, size }) => size > 0 && continued.closed.get(origin) !== size && !ofMembers.has(origin),
    );
    if (logs.length < this.#fewestLogs) return undefined;
    logs.sort((a, b) => (a.origin < b.origin ? -1 : 1));
    return { previous: continued.previous, logs: logs.slice(0, maxLogsPerClosing) };
  }
}
