/**
 * Overwrites what deleted values left in an LMDB file. LMDB does not clear pages, so deleted bytes remain in two
 * places:
 *
 * - in free pages: the pages that contained the value, older copies of changed pages, and after the last page in use,
 *   what a killed process wrote of its last transaction;
 * - in the unused part of other pages: where a value was removed, or moved to the next page because its page was full.
 *   When LMDB copies a page to change it, it leaves the unused part out.
 *
 * So this first changes the pages around each deleted value, and then fills the free pages with *fillers*, values of
 * one page each, until none is left. Deleting the fillers makes the pages available again. All of this happens in
 * ordinary transactions, so a crash at any moment loses nothing.
 */
import { ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Change, KeyRange, Table, TableKey } from '../key-value.ts';
import { allFillers, firstKey, lastKey, successor } from '../keys.ts';

export interface PageCounts {
  /** Pages up to the last page in use. */
  readonly all: number;
  /** The pages among `all` that contain no data. */
  readonly free: number;
  /** Pages that the file has on disk. */
  readonly onDisk: number;
  /** Bytes in each page. */
  readonly bytes: number;
}

export interface PagedFile {
  pages(): PageCounts;
  /** The first `limit` keys of a range. */
  keys(table: Table, range: KeyRange, limit: number): Iterable<Uint8Array>;
  /**
   * Bytes by which a transaction can make the file grow. Throws `DISK_FULL` if there is no space for any transaction.
   */
  spareBytes(): Promise<number>;
  write(changes: readonly Change[]): Promise<void>;
}

/** Calls `write` when no other transaction is under way. */
export type InTurn = (write: () => Promise<void>) => Promise<void>;

/**
 * The keys on each side of a deleted value whose pages are changed. A page has at most 85 keys of segments, and a value
 * moves by at most two pages.
 */
const neighbours = 256;
/** Deleted values whose neighbours one transaction changes. That takes a few milliseconds. */
const locationsPerStep = 16;
/** Fillers that one transaction adds. These 2 MiB take about as long to write as a transfer from the journal. */
const fillersPerStep = 512;
/** Fillers that one transaction deletes, which writes much less. */
const deletedPerStep = 4096;
/**
 * LMDB uses a free page only after two more transactions, because older snapshots may still contain it. So the first
 * steps add a single filler.
 */
const firstSteps = 3;
/**
 * Free pages that the transactions themselves need. Once only these pages are left, fillers are added one by one, so
 * that the file grows by at most a page.
 */
const reserve = 16;
/** The length of the header of an LMDB page that holds a large value, in bytes. */
const pageHeaderBytes = 24;

const fillers = allFillers.from;

/** Rejects with the reason of `stop`. The next call then removes the fillers. */
export async function wipePages(
  file: PagedFile,
  locations: readonly TableKey[],
  inTurn: InTurn,
  stop: AbortSignal,
): Promise<void> {
  const step = async (changes: () => readonly Change[]): Promise<void> => {
    stop.throwIfAborted();
    await inTurn(() => file.write(changes()));
  };
  await deleteFillers(file, step);
  for (let i = 0; i < locations.length; i += locationsPerStep) {
    await step(() => changesAround(file, locations.slice(i, i + locationsPerStep)));
  }
  try {
    await fillFreePages(file, inTurn, stop);
  } finally {
    // The fillers are deleted even if the disk had no space to finish, because they would keep all free pages from
    // other writes.
    await deleteFillers(file, step);
  }
}

/** Adds and removes a value after each neighbouring key, which changes its page and nothing else. */
function changesAround(file: PagedFile, locations: readonly TableKey[]): Change[] {
  const near = new Map<string, TableKey>();
  for (const { table, key } of locations) {
    const before = file.keys(table, { from: firstKey, to: successor(key), reverse: true }, neighbours);
    const after = file.keys(table, { from: key, to: lastKey }, neighbours);
    for (const one of [...before, ...after]) near.set(`${table} ${toHex(one)}`, { table, key: successor(one) });
  }
  return [...near.values()].flatMap((position) => [
    { ...position, value: new Uint8Array(0) },
    { ...position, value: undefined },
  ]);
}

async function fillFreePages(file: PagedFile, inTurn: InTurn, stop: AbortSignal): Promise<void> {
  const { bytes, onDisk } = file.pages();
  const value = new Uint8Array(bytes - pageHeaderBytes);
  let added = 0;
  for (let steps = 0, hasGrown = false; steps < firstSteps || !hasGrown || file.pages().all < onDisk; steps++) {
    stop.throwIfAborted();
    const sparePages = Math.floor((await file.spareBytes()) / bytes);
    await inTurn(async () => {
      const { all, free } = file.pages();
      const left = steps < firstSteps ? 0 : Math.max(free - reserve, onDisk - all);
      const count = Math.max(1, Math.min(left, fillersPerStep, sparePages));
      await file.write(Array.from({ length: count }, () => ({ table: 'meta', key: fillerKey(added++), value })));
      // The file only grows when no free page is left.
      hasGrown = file.pages().all > all;
    });
  }
}

async function deleteFillers(
  file: PagedFile,
  step: (changes: () => readonly Change[]) => Promise<void>,
): Promise<void> {
  for (;;) {
    const keys = [...file.keys('meta', allFillers, deletedPerStep)];
    if (keys.length === 0) return;
    await step(() => keys.map((key) => ({ table: 'meta', key, value: undefined })));
  }
}

function fillerKey(number: number): Uint8Array {
  const writer = new ByteWriter(fillers.length + 4);
  writer.bytes(fillers);
  writer.u32(number);
  return writer.finish();
}
