import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pino } from 'pino';
import { DiskReserve } from './disk-reserve.ts';

const mebibyte = 1024 * 1024;

async function reserveWith(total, free, reusable, configured = undefined) {
  const space = { totalBytes: total * mebibyte, freeBytes: free * mebibyte, reusableBytes: reusable * mebibyte };
  const written = { writtenBytes: 0, appliedBytes: 0 };
  const measure = async () => ({ ...space, usedBytes: space.totalBytes - space.freeBytes - space.reusableBytes });
  const reserve = new DiskReserve({ measure, written, logger: pino({ enabled: false }) }, configured);
  await reserve.measure();
  return { reserve, space, written };
}

test('refuses messages when only the reserve is left, and accepts them when pages have become free', async () => {
  const { reserve, space } = await reserveWith(1_000, 50, 0);
  assert.throws(() => reserve.requireSpace(), { code: 'DISK_FULL', message: /node\.reserveBytes/ });
  space.reusableBytes = mebibyte;
  await reserve.measure();
  reserve.requireSpace();
  assert.equal(reserve.roomBytes, mebibyte);
});

test('the reserve follows the size of the disk within bounds, and free pages count unless the file must grow', async () => {
  for (const [disk, room] of [
    [[100, 20, 0], 4],
    [[24, 12, 0], 4],
    [[1_000_000, 1_028, 0], 4],
    [[1_000, 12, 900], 862],
    [[1_000, 12, 200], 0],
    [[1_000, 13, 200], 163],
    [[1_000, 5, 0, mebibyte], 4],
  ]) {
    assert.equal((await reserveWith(...disk)).reserve.roomBytes, room * mebibyte, String(disk));
  }
});

test('each kind of write stops at its share of the reserve, and upkeep never does', async () => {
  const kinds = ['new', 'work', 'freeing', 'revocation', 'upkeep'];
  for (const [free, refused, stopsReplication] of [
    [17, 0, false],
    [16, 1, false],
    [8, 2, false],
    [6, 3, false],
    [4, 3, true],
    [2, 4, true],
  ]) {
    const { reserve } = await reserveWith(100, free, 0);
    for (const kind of kinds.slice(0, refused)) assert.throws(() => reserve.admit(kind, [1]), { code: 'DISK_FULL' });
    for (const kind of kinds.slice(refused)) reserve.admit(kind, [1])();
    assert.equal(reserve.stopsReplication(0), stopsReplication, `${free} MiB`);
  }
});

test('writes count from their admission until a measurement includes them', async () => {
  const { reserve, written } = await reserveWith(100, 20, 0);
  assert.throws(() => reserve.admit('new', [7 * mebibyte]), { code: 'DISK_FULL' });
  const end = reserve.admit('new', [5 * mebibyte]);
  assert.throws(() => reserve.admit('new', [1]), { code: 'DISK_FULL' });
  written.writtenBytes = 5 * mebibyte;
  end();
  await reserve.measure();
  assert.throws(() => reserve.admit('new', [1]), { code: 'DISK_FULL' });
  written.appliedBytes = written.writtenBytes;
  await reserve.measure();
  reserve.admit('new', [1]);
});

test('a file needs room outside the database', async () => {
  const { reserve } = await reserveWith(100, 10, 60);
  assert.equal(reserve.fileSpaceBytes, 6 * mebibyte);
});

test('a node whose file fills the disk still copies when it has begun to refuse messages', async () => {
  const { reserve } = await reserveWith(1_000, 1.5, 240);
  assert.throws(() => reserve.admit('new', [1]), { code: 'DISK_FULL' });
  assert.equal(reserve.stopsReplication(0), false, 'the erasures that make room arrive as copies');
  assert.equal((await reserveWith(1_000, 1.5, 120)).reserve.stopsReplication(0), true);
});

test('missing messages may be fetched into the free pages of a file that fills the disk', async () => {
  (await reserveWith(100, 2, 60)).reserve.requireSpace();
});

test('copies that are on their way to the store count, also against the free pages that large values need', async () => {
  const { reserve } = await reserveWith(1_000, 0, 128);
  assert.equal(reserve.stopsReplication(2 * mebibyte), false);
  assert.equal(reserve.stopsReplication(3 * mebibyte), true);
});

test('free pages that were of no use for a write do not count until more are free', async () => {
  const { reserve, space } = await reserveWith(1_000, 0, 400);
  reserve.recovered();
  assert.equal(reserve.stopsReplication(0), true);
  await reserve.measure();
  assert.equal(reserve.roomBytes, 0);
  space.reusableBytes += 20 * mebibyte;
  await reserve.measure();
  reserve.requireSpace();
  assert.equal(reserve.stopsReplication(0), false);
});

test('a failure that had another cause than space changes nothing', async () => {
  const { reserve } = await reserveWith(1_000, 2, 400);
  reserve.recovered();
  reserve.requireSpace();
});

test('scattered pages that writes have used since do not count against those that become free later', async () => {
  const { reserve, space } = await reserveWith(1_000, 0, 900);
  reserve.recovered();
  for (const reusable of [10, 400]) {
    space.reusableBytes = reusable * mebibyte;
    await reserve.measure();
  }
  reserve.requireSpace();
});
