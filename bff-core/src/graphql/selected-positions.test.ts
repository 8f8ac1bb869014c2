import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getOperationAST, parse } from 'graphql';
import { fragmentsOf } from './document-limits.ts';
import { selectedPositions } from './selected-positions.ts';

test('counts each place once, without a copy of the aliases above it', () => {
  const aliased = (field: string): string => Array.from({ length: 30 }, (_, i) => `a${i}: ${field}`).join(' ');
  const document = parse(`{ ${'a'.repeat(16_000)}: event { ${aliased('message { ...F ...F a0: body }')} } }
    fragment F on Message { ${aliased('body')} }`);
  const before = process.memoryUsage().heapUsed;
  const places = selectedPositions(getOperationAST(document)?.selectionSet, fragmentsOf(document));
  assert.ok(process.memoryUsage().heapUsed - before < 4 * 1024 * 1024);
  assert.deepEqual(Object.fromEntries(places), { event: 1, message: 30, body: 900 });
});
