import assert from 'node:assert/strict';
import { test } from 'node:test';
import { draftOf, messageFrom, readDraft } from './message.ts';
import { installNativeClasses } from './native-classes.fixture.ts';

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
    FormData: new FormData(),
    ArrayBuffer: new ArrayBuffer(1),
    Uint16Array: new Uint16Array(1),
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

const encoded = { 'content-transfer-encoding': 'base64' };
const read = (draft) => messageFrom({ headers: null, key: null, createdAt: '2026-01-01T00:00:00Z', ...draft });

test('bytes of any length are sent in base64 and read back', () => {
  for (const length of [0, 1, 2, 8_192, 200_000]) {
    const bytes = Uint8Array.from({ length: length + 1 }, (_, i) => i * 7).subarray(1);
    const draft = draftOf('files', bytes, { headers: { name: 'a' }, priority: 'low' });
    assert.deepEqual(
      [draft.body, draft.contentType, draft.headers],
      [bytes.toBase64(), 'application/octet-stream', { name: 'a', 'grapevine-priority': 'low', ...encoded }],
    );
    assert.deepEqual([read(draft).bytes, read(draft).body], [bytes, draft.body]);
  }
});

test('a Blob has its own content type, and a Buffer is bytes if it is given one', async () => {
  const png = { contentType: 'image/png' };
  const cases = [
    [new Blob(['hi']), {}, 'application/octet-stream'],
    [new File(['hi'], 'a.gif', { type: 'image/gif' }), {}, 'image/gif'],
    [new Blob(['hi'], { type: 'image/gif' }), png, 'image/png'],
    [Buffer.from('hi'), png, 'image/png'],
  ];
  for (const [body, options, contentType] of cases) {
    const draft = await readDraft('files', body, options);
    assert.deepEqual([draft.body, draft.contentType, draft.headers], ['aGk=', contentType, encoded]);
  }
});

test('text has no bytes, even if it claims to be base64', () => {
  for (const draft of [{ body: 'aGk=' }, { body: 'not base64!', headers: encoded }]) {
    const message = read({ contentType: 'text/plain', ...draft });
    assert.deepEqual([message.body, 'bytes' in message], [draft.body, false]);
  }
});

test("React Native's Blob and File are read by FileReader, whose failure is that of the call", async (t) => {
  installNativeClasses(t);
  for (const Kind of [Blob, File]) {
    const blob = new Kind(['hi'], { type: 'image/png' });
    const draft = await readDraft('files', blob, {});
    assert.deepEqual([draft.body, draft.contentType, draft.headers], ['aGk=', 'image/png', encoded]);
    blob.close();
    await assert.rejects(readDraft('files', blob, {}), /closed/);
  }
});

test('a message has the headers that it had at the call', async () => {
  const headers = {};
  const drafts = ['text', { crates: 4 }, Uint8Array.of(1), new Blob(['x']), 'last'].map((body, i) =>
    readDraft('orders', body, { headers: Object.assign(headers, { part: `${i}` }) }),
  );
  const parts = (await Promise.all(drafts)).map((draft) => draft.headers.part);
  assert.deepEqual(parts, ['0', '1', '2', '3', '4']);
});
