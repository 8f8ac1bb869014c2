import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { checkCursor, encodeCursor, maxCursorLength, splitCursor } from './cursor.ts';
import { decodeWatermarks, encodeWatermarks, logKey, maxWatermarks } from './watermarks.ts';

const keyOf = (log: number): string => logKey(log.toString(16).padStart(12, '0').padEnd(32, 'f'));
const logs = (count: number): Map<string, bigint> =>
  new Map(Array.from({ length: count }, (_, i) => [keyOf(i), BigInt(1_000 + i)]));
const position = encodeCursor({ hlc: '018bcfe568000000', origin: 'ab'.repeat(16), seq: 7 });

test('watermarks can be encoded and decoded, in whatever order they were collected', () => {
  const watermarks = { clocks: logs(5), others: 3n, detached: true };
  const text = encodeWatermarks(watermarks);
  assert.equal(encodeWatermarks({ ...watermarks, clocks: new Map([...watermarks.clocks].reverse()) }), text);
  const cursor = position + text;
  checkCursor(cursor);
  assert.deepEqual(splitCursor(cursor), { position, watermarks: text });
  assert.deepEqual(decodeWatermarks(text), watermarks);
});

test('a cursor contains the most recently written logs and counts the others as read', () => {
  const text = encodeWatermarks({ clocks: logs(maxWatermarks + 20), others: 0n, detached: false });
  const decoded = decodeWatermarks(text);
  assert.deepEqual(
    [decoded?.clocks.size, decoded?.clocks.has(keyOf(19)), decoded?.others],
    [maxWatermarks, false, 1_019n],
  );
  assert.equal((position + text).length, maxCursorLength);
});

test('rejects texts that are not encoded watermarks', () => {
  const text = encodeWatermarks({ clocks: logs(2), others: 0n, detached: false });
  const swapped = Buffer.from(text, 'base64url');
  swapped.set([...swapped.subarray(23, 37), ...swapped.subarray(9, 23)], 9);
  for (const wrong of [
    '',
    'x',
    '%',
    text.slice(4),
    `${text}AAAA`,
    swapped.toString('base64url'),
    `B${text.slice(1)}`,
  ]) {
    assert.equal(decodeWatermarks(wrong), undefined, wrong);
    if (wrong !== '') assert.throws(() => checkCursor(position + wrong), GrapevineError);
  }
  assert.throws(() => checkCursor(text), GrapevineError);
});
