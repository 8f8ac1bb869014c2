import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatTraceparent, parseTraceparent } from './traceparent.ts';

const ids = '0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331';

test('reads the known part of later versions and passes it on in the supported version', () => {
  const passed: readonly (readonly [string, string])[] = [
    [`00-${ids}-01`, `00-${ids}-01`],
    [`00-${ids}-00`, `00-${ids}-00`],
    [`00-${ids}-ff`, `00-${ids}-03`],
    [`01-${ids}-01`, `00-${ids}-01`],
    [`cc-${ids}-01-what-the-future-will-be-like`, `00-${ids}-01`],
  ];
  for (const [came, goes] of passed) {
    const parent = parseTraceparent(came);
    assert.ok(parent, came);
    assert.equal(formatTraceparent(parent), goes);
  }
});

test('ignores invalid headers', () => {
  const [traceId = '', spanId = ''] = ids.split('-');
  const refused = [
    undefined,
    ['a', 'b'],
    '',
    `00-${ids}`,
    `00-${ids}-01-more`,
    `00-${ids}-01, 00-${ids}-01`,
    `01-${ids}-01.more`,
    `ff-${ids}-01`,
    `00-${ids.toUpperCase()}-01`,
    `00-${'0'.repeat(32)}-${spanId}-01`,
    `00-${traceId}-${'0'.repeat(16)}-01`,
  ];
  for (const came of refused) assert.equal(parseTraceparent(came), undefined, String(came));
});
