import assert from 'node:assert/strict';
import { test } from 'node:test';
import { draftOf } from './message.ts';

test('values that JSON can represent are published as JSON', () => {
  const values = [
    {},
    [],
    null,
    4,
    { crates: 4 },
    Object.create(null),
    new (class Order {})(),
    new Date(0),
    Buffer.from('x'),
  ];
  for (const value of values) {
    const { body, contentType } = draftOf('orders', value, {});
    assert.deepEqual([body, contentType], [JSON.stringify(value), 'application/json']);
  }
});

test('values whose content JSON would lose are refused by name', () => {
  const values = {
    Promise: Promise.resolve(4),
    Map: new Map([[1, 2]]),
    Blob: new Blob(['x']),
    FormData: new FormData(),
    ArrayBuffer: new ArrayBuffer(1),
    Uint8Array: new Uint8Array(1),
    Error: new Error('x'),
    Undefined: undefined,
  };
  for (const [kind, value] of Object.entries(values)) {
    assert.throws(() => draftOf('orders', value, {}), { name: 'TypeError', message: new RegExp(`found ${kind}\\.`) });
  }
});

test('such values are also refused inside a body, with their place', () => {
  const bodies = [
    [{ photo: new Blob(['x']) }, 'Blob in "photo"'],
    [{ order: { tags: new Set(['a']) } }, 'Set in "tags"'],
    [[1, Promise.resolve(2)], 'Promise in "1"'],
    [{ bytes: Uint8Array.of(1, 2) }, 'Uint8Array in "bytes"'],
    [{ toJSON: () => new Map([[1, 2]]) }, 'Map'],
  ];
  for (const [body, found] of bodies) {
    const message = `Expected a body that JSON can represent, found ${found}.`;
    assert.throws(() => draftOf('orders', body, {}), { name: 'TypeError', message });
  }
});

test('empty objects, and values that say how JSON represents them, are accepted inside a body', () => {
  const body = { a: {}, b: [], c: new Date(0), d: Buffer.of(1), e: { 0: 1 }, f: undefined, g: Object('x'), h: null };
  assert.equal(draftOf('orders', body, {}).body, JSON.stringify(body));
});

test('invalid times are refused with the name of their option', () => {
  const options = [
    [{ deliverAt: '2030-01-01T00:00:00Z' }, 'Expected a valid Date as deliverAt, found 2030-01-01T00:00:00Z (String).'],
    [{ deliverAt: new Date(Number.NaN) }, 'Expected a valid Date as deliverAt, found Invalid Date (Date).'],
    [{ delayMs: '5s' }, 'Expected a number of milliseconds as delayMs, found 5s (String).'],
    [{ cron: '0 8 * * *', timeZone: 'UTC' }, /^Found the unknown option timeZone; expected key, .*timezone/],
  ];
  for (const [invalid, message] of options) {
    assert.throws(() => draftOf('orders', 'x', invalid), { name: 'TypeError', message });
  }
});

test('a delay that has passed means now', () => {
  assert.deepEqual(draftOf('jobs', 'x', { delayMs: -5 }).headers, { 'grapevine-delay-ms': '0' });
});

test('null counts as an absent option', () => {
  const options = { key: null, headers: null, contentType: null, deliverAt: null, idempotencyKey: 'once' };
  assert.deepEqual(draftOf('orders', 4, options), {
    topic: 'orders',
    body: '4',
    contentType: 'application/json',
    idempotencyKey: 'once',
  });
});
