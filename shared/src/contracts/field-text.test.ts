import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requirePublishable } from '../log/entry.ts';
import { draftSchema } from './node-api.ts';
import { usualPublish } from './usual-publish.ts';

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
      const entry = { author: 'ada', contentType: 'text/plain', headers: {} };
      assert.ok(draftSchema.safeParse(fits).success);
      requirePublishable({ ...entry, ...fits });
      assert.match(draftSchema.safeParse(tooLong).error?.message ?? 'accepted', /bytes of UTF-8/);
      assert.equal(usualPublish({ messages: [tooLong] }), undefined);
      assert.throws(() => requirePublishable({ ...entry, ...tooLong }), /bytes of UTF-8/);
    }
  }
});
