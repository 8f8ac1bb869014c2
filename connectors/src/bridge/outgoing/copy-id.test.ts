import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyIdOf } from './copy-id.ts';

test('each run of a repeated message is a copy of its own, however often it is attempted', () => {
  for (const idempotencyKey of [undefined, 'daily']) {
    const idOf = (headers) => copyIdOf({ id: 'a1', author: 'ada', idempotencyKey, headers }, ['here']);
    const [first, again, second] = ['01', '01', '02'].map((day) =>
      idOf({ 'grapevine-run-at': `2030-01-${day}T00:00:00.000Z` }),
    );
    assert.equal(first, again);
    assert.equal(new Set([first, second, idOf({})]).size, 3);
  }
});
