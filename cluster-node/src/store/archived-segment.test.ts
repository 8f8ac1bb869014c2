import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { withoutBody } from '../log/archived-record.ts';
import { decodeSegment } from '../log/segment.ts';
import { decodeArchivedSegment, encodeStoredSegment, isMissingBodies } from './archived-segment.ts';
import { entryIn } from './stored-log.ts';

const { segment, entries, leafHashes } = new OriginLog('a').segment([
  { body: 'long text '.repeat(9), key: 'k', idempotencyKey: 'i', headers: { a: 'b' } },
  { erased: true },
  { body: 'stays' },
]);
/** Databases return Buffers, whose `slice` and `fill` differ from the methods of other arrays. */
const fromDisk = (bytes) => decodeSegment(Buffer.from(bytes));
const archivedFirst = () => {
  const stored = fromDisk(segment.bytes);
  const [first, ...others] = stored.records;
  return { ...stored, records: [withoutBody(first.bytes, entries[0], leafHashes.slice(0, 32)), ...others] };
};

describe('a segment without some of its bodies', () => {
  test('keeps everything else', () => {
    const bytes = Buffer.from(encodeStoredSegment(archivedFirst()));
    const before = Buffer.from(bytes);
    assert.equal(isMissingBodies(bytes), true);
    const decoded = decodeArchivedSegment(bytes);
    const { body, ...fields } = entries[0];
    assert.deepEqual(entryIn(decoded, 0), { ...fields, body: undefined, bodyLength: body.length });
    assert.equal(entryIn(decoded, 1), undefined);
    assert.deepEqual(Buffer.from(entryIn(decoded, 2).body).toString(), 'stays');
    assert.deepEqual(decoded.head.root.toHex(), segment.head.root.toHex());
    assert.deepEqual(bytes, before);
  });

  test('is encoded as its origin signed it if it has all bodies', () => {
    assert.deepEqual(encodeStoredSegment(fromDisk(segment.bytes)), segment.bytes);
    assert.equal(isMissingBodies(segment.bytes), false);
  });

  test('is not decoded after any corruption', () => {
    const bytes = encodeStoredSegment(archivedFirst());
    for (let i = 1; i < bytes.length; i++) {
      const corrupted = bytes.slice();
      corrupted[i] ^= 1;
      assert.throws(() => decodeArchivedSegment(corrupted), DecodeError, `byte ${i}`);
      assert.throws(() => decodeArchivedSegment(bytes.subarray(0, i)), DecodeError, `${i} bytes`);
    }
  });
});
