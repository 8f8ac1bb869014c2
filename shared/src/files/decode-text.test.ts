import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeText } from './decode-text.ts';

const text = 'subject: josé\nname: 葡萄\n';

test('decodes a text in every encoding that editors save', () => {
  const utf16 = Buffer.from(text, 'utf16le');
  const bigEndian = Buffer.from(utf16).swap16();
  const ways = {
    'UTF-8': Buffer.from(text),
    'UTF-8 with a byte-order mark': Buffer.from(`\ufeff${text}`),
    'UTF-16 of Windows': Buffer.from(`\ufeff${text}`, 'utf16le'),
    'UTF-16 without a mark': utf16,
    'UTF-16 big endian': Buffer.concat([Buffer.from([0xfe, 0xff]), bigEndian]),
    'UTF-16 big endian without a mark': bigEndian,
    'line ends of Windows': Buffer.from(text.replaceAll('\n', '\r\n')),
    'line ends of old Macs': Buffer.from(text.replaceAll('\n', '\r')),
  };
  for (const [way, bytes] of Object.entries(ways)) assert.equal(decodeText(bytes), text, way);
  assert.equal(decodeText(Buffer.alloc(0)), '');
});

test('rejects other bytes with their line instead of replacing them', () => {
  const windows1252 = Buffer.concat([Buffer.from('a: 1\nb: ü\nc: jos'), Buffer.from([0xe9]), Buffer.from('\nd: 2\n')]);
  assert.throws(() => decodeText(windows1252), /^Error: line 3 is not UTF-8; save the file as UTF-8$/);
  assert.throws(() => decodeText(windows1252.subarray(0, -6)), /line 3 is not UTF-8/);
  assert.throws(() => decodeText(Buffer.from('a: 1\nb: \0\n')), /NUL/);
  assert.throws(() => decodeText(Buffer.from('a\0b', 'latin1')), /begins like UTF-16/);
});
