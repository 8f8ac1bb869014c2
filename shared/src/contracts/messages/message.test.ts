import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { decodeEntry, encodeEntry } from '../../log/entry.ts';
import { draftSchema, messageSchema } from './message.ts';
import { publishRequestSchema } from './publish.ts';

const fields = [
  { bytes: 256, with: (key) => ({ key }) },
  { bytes: 128, with: (idempotencyKey) => ({ idempotencyKey }) },
  { bytes: 1_024, with: (value) => ({ headers: { name: value } }) },
];

test('requests and the log count the length of a field in the same way, in bytes', () => {
  for (const field of fields) {
    for (const character of ['a', 'é', '葡', '🍇']) {
      const longest = character.repeat(field.bytes / Buffer.byteLength(character));
      const [fits, tooLong] = [longest, longest + character].map((text) => ({
        topic: 'a',
        body: '',
        ...field.with(text),
      }));
      const entry = { origin: '0'.repeat(32), seq: 0, hlc: 0n, author: 'ada', contentType: 'text/plain', headers: {} };
      assert.ok(draftSchema.safeParse(fits).success);
      encodeEntry({ ...entry, ...fits, body: new Uint8Array() });
      assert.match(draftSchema.safeParse(tooLong).error?.message ?? 'accepted', /bytes of UTF-8/);
      assert.throws(() => encodeEntry({ ...entry, ...tooLong, body: new Uint8Array() }), /bytes of UTF-8/);
    }
  }
});

test('the log can store every draft that the schema accepts', async () => {
  const text = (...lengths) =>
    fc.oneof(
      fc.string({ unit: 'binary', maxLength: 3 }),
      fc
        .tuple(fc.constantFrom('a', 'A', 'é', '\ud800'), fc.constantFrom(1, ...lengths))
        .map(([one, n]) => one.repeat(n)),
    );
  const values = {
    topic: fc.oneof(fc.constant('a'), text(200, 201)),
    body: fc.constant(''),
    contentType: text(126, 127).map((subtype) => `a/${subtype}`),
    key: text(128, 256, 257),
    idempotencyKey: text(64, 128, 129),
    headers: fc.dictionary(text(64, 65), text(512, 1_024, 1_025), { maxKeys: 1 }),
  };
  assert.deepEqual(Object.keys(values).toSorted(), Object.keys(draftSchema.shape).toSorted(), 'every field is tested');
  const drafts = fc.record(values, { requiredKeys: ['topic', 'body'] });
  const samples = await fc.sample(drafts, { numRuns: 3_000, seed: 1 });
  const accepted = samples.flatMap((one) => draftSchema.safeParse(one).data ?? []);
  assert.ok(accepted.length > 100);
  for (const draft of accepted) {
    const entry = { ...draft, origin: '0'.repeat(32), seq: 0, hlc: 0n, author: 'ada', body: new Uint8Array() };
    assert.deepEqual(decodeEntry(encodeEntry(entry)), entry);
  }
});

test('invalid publishes are rejected', () => {
  const message = { topic: 'a/b', body: 'ä' };
  const surrogate = '\ud800';
  assert.ok(publishRequestSchema.safeParse({ messages: [message] }).success);
  const messages = [
    ...['', 'a b', 'a'.repeat(201), 1, undefined].map((topic) => ({ ...message, topic })),
    ...[surrogate, null, undefined].map((body) => ({ ...message, body })),
    ...['', 'k'.repeat(257), surrogate, null].map((key) => ({ ...message, key })),
    ...['', 'k'.repeat(129), surrogate].map((idempotencyKey) => ({ ...message, idempotencyKey })),
    ...[[], null, 'x', JSON.parse('{"__proto__": "x"}'), { X: 'y' }].map((headers) => ({ ...message, headers })),
    { ...message, other: 1 },
    { ...message, contentType: 'none' },
    null,
    [],
  ];
  const requests = [
    ...messages.map((one) => ({ messages: [message, one] })),
    ...[0, 65, 1.5, '1', null].map((acks) => ({ messages: [message], acks })),
    ...[-1, 30_001, '1'].map((timeoutMs) => ({ messages: [message], timeoutMs })),
    { messages: [] },
    { messages: Array(257).fill(message) },
    { messages: [message], other: undefined },
    null,
    [],
  ];
  for (const request of requests) {
    assert.equal(publishRequestSchema.safeParse(request).success, false, JSON.stringify(request));
  }
});

test('a header that is too long is refused with its size', () => {
  const headers = { 'grapevine-cron': `${'1-0,'.repeat(300)}61 * * * *` };
  const { issues } = draftSchema.safeParse({ topic: 'a', body: '', headers }).error;
  assert.deepEqual(
    issues.map(({ message }) => message),
    ['found 1210 bytes of UTF-8, expected 0 to 1024'],
  );
});

test('a message from a node is refused for each missing or wrong field, by its name', () => {
  const place = { id: 'a'.repeat(64), origin: 'b'.repeat(32), seq: 0, hlc: 'c'.repeat(16) };
  const message = { ...place, author: 'ada', topic: 't', contentType: 'a/b', headers: { a: '' }, key: null, body: '' };
  assert.deepEqual(messageSchema.parse(message), message);
  assert.throws(() => messageSchema.parse(null), /expected a message/);
  for (const name in message) {
    for (const wrong of [undefined, -1, 0.5, [], { a: 1 }, ...(name in place ? ['abc', null] : [])]) {
      assert.throws(() => messageSchema.parse({ ...message, [name]: wrong }), new RegExp(`a valid ${name}`));
    }
  }
});
