import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requirePublishable } from '@grapevine/shared/log/entry.ts';
import { deadLetterDraft } from './dead-letters.ts';

test('a dead letter can be stored although its reason ends with half of a character', () => {
  const entry = { topic: 'jobs', author: 'ann', contentType: 'text/plain', headers: {}, body: new Uint8Array() };
  const draft = deadLetterDraft({ group: 'jobs', reason: 'no 📦'.slice(0, -1), attempts: 1 }, { id: '1', entry });
  requirePublishable(draft);
  assert.equal(draft.headers['grapevine-dead-reason'], 'no \ufffd');
});
