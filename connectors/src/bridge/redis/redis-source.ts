import type { RedisStreamConfig } from '@grapevine/shared/config/schema.ts';
import { maxBatch, type Source, type SourceMessage, type SourcePosition, type Start } from '../incoming/source.ts';
import { contentOf } from './fields.ts';
import { RedisConnection } from './redis-connection.ts';
import { beginning, entriesAfter, idBefore, idsOf, markAt, orderOf } from './stream-entries.ts';

/** Interval of pings, and longest wait for a new entry, in milliseconds. */
const defaultWaitMs = 5_000;
/**
 * How much of a stream is read again if it has lost its last entries, in milliseconds: more than clocks differ. The
 * copies of earlier entries may have expired, so that they would be stored twice.
 */
const rereadMs = 60_000;

type Beginning = Pick<Source, 'start' | 'isRenumbered'>;

/** Reads a stream of Redis in order. */
export class RedisSource implements Source {
  readonly place: string;
  readonly start: SourcePosition;
  readonly isRenumbered: boolean;
  readonly #connection: RedisConnection;
  readonly #waitMs: number;
  #last: SourcePosition;

  private constructor(connection: RedisConnection, waitMs: number, place: string, { start, isRenumbered }: Beginning) {
    this.place = place;
    this.start = start;
    this.isRenumbered = isRenumbered;
    this.#last = start;
    this.#connection = connection;
    this.#waitMs = waitMs;
  }

  /** The stream need not exist yet. */
  static async open(config: RedisStreamConfig, start: Start, waitMs = defaultWaitMs): Promise<RedisSource> {
    const connection = await RedisConnection.open(config, waitMs);
    try {
      const place = await connection.place();
      return new RedisSource(connection, waitMs, place, await beginningOf(connection, place, start));
    } catch (error) {
      connection.close();
      throw error;
    }
  }

  async next(): Promise<readonly SourceMessage[]> {
    const connection = this.#connection;
    const entries = await entriesAfter(connection, this.#last.position, maxBatch, this.#waitMs);
    // Checked after the read, because the stream can be replaced while the read waits.
    const [place, isLost] = await Promise.all([connection.place(), hasLost(connection, this.#last)]);
    if (place !== this.place || isLost) throw new Error('The stream was replaced, or has lost entries.');
    const { position, mark } = entries.at(-1) ?? this.#last;
    this.#last = { position, mark };
    return entries.map(({ fields, ...at }) => ({
      ...at,
      ...(isTime(at.position) && { storedMs: Number.parseInt(at.position, 10) }),
      subject: connection.config.key,
      ...contentOf(fields),
    }));
  }

  async close(): Promise<void> {
    this.#connection.close();
  }
}

/** The position is never after the last entry: that would look as if the stream had lost entries. */
async function beginningOf(connection: RedisConnection, place: string, start: Start): Promise<Beginning> {
  const after = async (position: string): Promise<Beginning> => ({
    start: { position, mark: await markAt(connection, position) },
    isRenumbered: false,
  });
  if (start === 'all') return after(beginning);
  const { last } = await idsOf(connection);
  const notAfterLast = (id: string): string => (orderOf(id) < orderOf(last) ? id : last);
  if (start === 'new') return after(last);
  if (start instanceof Date) return after(notAfterLast(idBefore(start.getTime())));
  const renumbered = { start: { position: beginning }, isRenumbered: true };
  if (start.place !== place) return renumbered;
  const { position, mark } = start;
  if (!(await hasLost(connection, start)))
    return mark === undefined ? after(position) : { start: { position, mark }, isRenumbered: false };
  if (!isTime(position) || (await markAt(connection, position)) !== undefined) return renumbered;
  // The stream was deleted or restored, or a replica without the last entries took over. There can already be new
  // entries with earlier ids.
  return after(idBefore(Number.parseInt(notAfterLast(position), 10) - rereadMs));
}

/**
 * Whether the stream no longer continues from a position. Trimming it or deleting single entries changes nothing about
 * that.
 */
async function hasLost(connection: RedisConnection, { position, mark }: SourcePosition): Promise<boolean> {
  if (position === beginning) return false;
  const found = await markAt(connection, position);
  if (found !== undefined) return mark !== undefined && found !== mark;
  const { last, first = last, deleted = last } = await idsOf(connection);
  const order = orderOf(position);
  if (orderOf(last) < order) return true;
  return mark !== undefined && orderOf(first) < order && orderOf(deleted) < order;
}

/**
 * Whether an id looks like the ids that Redis makes from its clock, which never repeat. Producers can also number
 * entries themselves.
 */
function isTime(id: string): boolean {
  return /^\d{13}-/.test(id);
}
