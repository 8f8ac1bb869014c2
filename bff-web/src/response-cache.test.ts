import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/consistency-token.ts';
import { type CachedResponse, ResponseCache } from './response-cache.ts';

const origin = 'a'.repeat(32);

function response(digest: string, size: number, characters = 10): CachedResponse {
  const vector = new Map([[origin, size]]);
  return {
    json: 'x'.repeat(characters),
    states: [{ topic: 't', digest, token: encodeToken(vector), vector, writes: 0 }],
  };
}

test('a response is returned until its topic changes, if it covers the requested token', () => {
  let standing = 'one';
  const kept = new ResponseCache({ stands: ({ digest }) => digest === standing });
  kept.keep('q', response('one', 5));
  assert.ok(kept.get('q', undefined));
  assert.equal(kept.get('other', undefined), undefined);
  assert.ok(kept.get('q', new Map([[origin, 5]])));
  assert.equal(kept.get('q', new Map([[origin, 6]])), undefined);
  standing = 'two';
  assert.equal(kept.get('q', undefined), undefined);
  kept.keep('q', response('two', 6));
  assert.ok(kept.get('q', new Map([[origin, 6]])));
});

test('limits the memory: evicts the least recently used response, and does not cache too large ones', () => {
  const kept = new ResponseCache({ stands: () => true });
  kept.keep('first', response('one', 1, 200_000));
  for (let i = 0; i < 300; i++) {
    kept.keep(`q${i}`, response('one', 1, 200_000));
    assert.ok(kept.get('first', undefined), 'it is asked for all the time');
  }
  assert.ok(kept.bytes <= 32 * 1024 * 1024);
  assert.equal(kept.get('q0', undefined), undefined);
  assert.ok(kept.get('q299', undefined));
  const before = kept.bytes;
  kept.keep('q299', response('one', 1, 200_000));
  assert.equal(kept.bytes, before);
  kept.keep('large', response('one', 1, 300_000));
  assert.equal(kept.get('large', undefined), undefined);
});

test('counts everything that a response keeps in memory', () => {
  const kept = new ResponseCache({ stands: () => true });
  const small = response('one', 1);
  const vector = new Map(Array.from({ length: 500 }, (_, i) => [String(i).padStart(32, '0'), 1]));
  kept.keep('q', { ...small, states: [{ ...small.states[0], vector }] });
  assert.ok(kept.bytes > 500 * 32);
});
