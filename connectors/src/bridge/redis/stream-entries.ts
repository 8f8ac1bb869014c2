/** Reads the entries of a stream, using only commands that a read-only user has. */
import { createHash } from 'node:crypto';
import type { SourcePosition } from '../incoming/source.ts';
import type { RedisConnection } from './redis-connection.ts';

/** The id before all entries. */
export const beginning = '0-0';

export interface Entry extends SourcePosition {
  readonly mark: string;
  /** Names and values alternate. */
  readonly fields: readonly Buffer[];
}

/** Ids of a stream. */
export interface StreamIds {
  /** The last id that the stream has ever had. */
  readonly last: string;
  /** The id of the stream's first entry. */
  readonly first: string | undefined;
  /** The highest id that XDEL has removed. Redis before 7 does not tell. */
  readonly deleted: string | undefined;
}

type ReadReply = readonly (readonly [key: Buffer, entries: readonly (readonly [Buffer, readonly Buffer[]])[]])[] | null;

/** Returns up to `count` entries after an id. With `waitMs`, waits that long for the first entry. */
export async function entriesAfter(
  connection: RedisConnection,
  id: string,
  count: number,
  waitMs?: number,
): Promise<Entry[]> {
  const block = waitMs === undefined ? [] : ['BLOCK', `${waitMs}`];
  const reply = await connection.send<ReadReply>(
    'XREAD',
    'COUNT',
    `${count}`,
    ...block,
    'STREAMS',
    connection.config.key,
    id,
  );
  return (reply?.[0]?.[1] ?? []).map(([found, fields]) => ({ position: String(found), mark: markOf(fields), fields }));
}

/** Returns the mark of the entry with this id; undefined if there is none. */
export async function markAt(connection: RedisConnection, id: string): Promise<string | undefined> {
  if (id === beginning) return undefined;
  const [entry] = await entriesAfter(connection, idOf(orderOf(id) - 1n), 1);
  return entry?.position === id ? entry.mark : undefined;
}

export async function idsOf(connection: RedisConnection): Promise<StreamIds> {
  const reply = await connection.send<unknown[]>('XINFO', 'STREAM', connection.config.key).catch((error: Error) => {
    if (error.message.startsWith('ERR no such key')) return [];
    throw error;
  });
  const idUnder = (name: string): string | undefined => {
    const at = reply.findIndex((part) => Buffer.isBuffer(part) && String(part) === name);
    // An entry begins with its id.
    const [id] = at === -1 ? [] : [reply[at + 1]].flat();
    return Buffer.isBuffer(id) ? String(id) : undefined;
  };
  return {
    last: idUnder('last-generated-id') ?? beginning,
    first: idUnder('first-entry'),
    deleted: idUnder('max-deleted-entry-id'),
  };
}

/** Returns a number that is higher for later ids. They consist of two numbers of 64 bits, `milliseconds-counter`. */
export function orderOf(id: string): bigint {
  const [milliseconds = '', counter = ''] = id.split('-');
  return (BigInt(milliseconds) << 64n) + BigInt(counter);
}

/** Returns the last id that an entry from before a time can have. */
export function idBefore(ms: number): string {
  return ms > 0 ? idOf((BigInt(ms) << 64n) - 1n) : beginning;
}

function idOf(order: bigint): string {
  return `${order >> 64n}-${BigInt.asUintN(64, order)}`;
}

function markOf(fields: readonly Buffer[]): string {
  const hash = createHash('sha256');
  for (const part of fields) hash.update(`${part.length}:`).update(part);
  return hash.digest('hex').slice(0, 16);
}
