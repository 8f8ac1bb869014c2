/**
 * Frees the space that values left in LMDB's pages when they were replaced by shorter values. LMDB joins pages only
 * when keys are deleted, and a log never adds a key to an old page. So two messages of 1,500 bytes would keep their
 * page of 4,096 bytes forever, although 400 bytes remain of them.
 *
 * One transaction deletes the values and inserts them again. It changes no content, so a crash loses nothing. It relies
 * on two habits of LMDB, which `pack-pages.test.ts` guards:
 *
 * - A page that overflows is split in the middle, unless the new key is the page's last key. So a large value after the
 *   last key, the *spacer*, is replaced by a new spacer again and again. If the spacer shares a page with the values,
 *   the two spacers split that page, and the next value is its last key. Otherwise the spacers change only their own
 *   page.
 * - A page that a transaction has emptied is reused without being cleared, also in places where `wipePages` does not
 *   look. So the values are replaced by zeros while they move, and get their bytes back at the end.
 */

import { compareBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Change, KeyRange, Table } from '../key-value.ts';
import { firstKey, lastKey } from '../keys.ts';

export interface PackedFile {
  /** Bytes in each page. */
  readonly pageBytes: number;
  /** The first `limit` keys of a range. */
  keys(table: Table, range: KeyRange, limit: number): Iterable<Uint8Array>;
  /** Returns undefined for a value that is longer than `maxBytes`. */
  shortValue(table: Table, key: Uint8Array, maxBytes: number): Uint8Array | undefined;
}

interface Stored extends Change {
  readonly value: Uint8Array;
}

/** Longer values stay where they are. They have pages of their own, and writing them again would gain nothing. */
const maxValueBytes = 4 * 1024;
/** Shorter rows of values are not packed, because they fill hardly more than a page. */
const minRun = 16;
/** Keys on each side of the range whose values can move too, because LMDB evens out neighbouring pages. */
const neighbours = 64;
/** The part of a page that one spacer takes. LMDB keeps values of up to half a page within the page. */
const spacerShare = 0.4;
/** The spacer is replaced after this many values. So many values and two spacers overflow a page, which splits it. */
const valuesPerSpacer = 5;

/** Returns the transaction that packs the values of `range`, which should have about a thousand keys at most. */
export function packingChanges(file: PackedFile, table: Table, { from, to }: KeyRange): Change[] {
  const read = (range: KeyRange, limit: number): Change[] =>
    Array.from(file.keys(table, range, limit), (key) => ({
      table,
      key,
      value: file.shortValue(table, key, maxValueBytes),
    }));
  const runs = runsIn(read({ from, to }, Number.POSITIVE_INFINITY));
  const packed = runs.filter(({ length }) => length >= minRun);
  if (packed.length === 0) return [];
  const before = read({ from: firstKey, to: from, reverse: true }, neighbours);
  const after = read({ from: to, to: lastKey }, neighbours);
  const moving = [...before, ...runs.flat(), ...after].filter(isStored);
  const spacer = new Uint8Array(Math.floor(spacerShare * file.pageBytes));
  return [...moving.map(blank), ...packed.flatMap((run) => insertAgain(run.map(blank), spacer)), ...moving];
}

/**
 * Returns changes that delete `keys` without leaving copies of any value in reused pages. Deleting makes LMDB move
 * values between neighbouring pages, so these values are zeros meanwhile, as they are during packing.
 */
export function carefulDeletion(file: PackedFile, table: Table, keys: readonly Uint8Array[]): Change[] {
  const doomed = new Set(keys.map(toHex));
  const near = new Map<string, Uint8Array>();
  /** The neighbours of the keys before this key have been collected. */
  let reached: Uint8Array = firstKey;
  for (const key of keys.toSorted(compareBytes)) {
    if (compareBytes(key, reached) < 0) continue;
    const before = file.keys(table, { from: firstKey, to: key, reverse: true }, neighbours);
    const after = [...file.keys(table, { from: key, to: lastKey }, 4 * neighbours)];
    for (const one of [...before, ...after]) near.set(toHex(one), one);
    reached = after[3 * neighbours] ?? lastKey;
  }
  // Longer values have pages of their own, which do not move.
  const read = (key: Uint8Array): Change => ({ table, key, value: file.shortValue(table, key, file.pageBytes / 2) });
  const moving = Array.from(near.values(), read).filter(isStored);
  const deletions = keys.map((key) => ({ table, key, value: undefined }));
  return [...moving.map(blank), ...deletions, ...moving.filter(({ key }) => !doomed.has(toHex(key)))];
}

/** Splits `values` at the values that stay where they are. */
function runsIn(values: readonly Change[]): Stored[][] {
  const runs: Stored[][] = [[]];
  for (const one of values) {
    if (isStored(one)) runs.at(-1)?.push(one);
    else runs.push([]);
  }
  return runs;
}

function insertAgain(run: readonly Change[], filling: Uint8Array): Change[] {
  const last = run.at(-1);
  if (last === undefined) return [];
  const spacer = (number: number): Change => ({
    table: last.table,
    key: Uint8Array.of(...last.key, number >>> 8, number),
    value: filling,
  });
  // The values are deleted from the end, because a page that becomes empty takes keys from the previous page.
  const changes = [...run.map(deleted).reverse(), spacer(0)];
  let spacers = 0;
  for (let i = 0; i < run.length; i += valuesPerSpacer) {
    changes.push(...run.slice(i, i + valuesPerSpacer), spacer(spacers + 1), deleted(spacer(spacers)));
    spacers += 1;
  }
  return [...changes, deleted(spacer(spacers))];
}

/** The zeros that stand in for values while they move. The length is half of the largest page that LMDB supports. */
const zeros = new Uint8Array(32 * 1024);

function blank(stored: Stored): Change {
  return { ...stored, value: zeros.subarray(0, stored.value.length) };
}

function deleted(change: Change): Change {
  return { ...change, value: undefined };
}

function isStored(change: Change): change is Stored {
  return change.value !== undefined;
}
