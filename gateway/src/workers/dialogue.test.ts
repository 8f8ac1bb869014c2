import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Dialogue } from './dialogue.ts';

test('a busy process misses stored responses long before it misses a change', () => {
  const sent = { stored: 0, changed: 0 };
  const channel = { isConnected: () => true, on: () => {}, send: ({ notice }) => sent[notice.kind]++ };
  const dialogue = new Dialogue(channel, { answer: async () => null, onNotice: () => {} });
  for (let count = 0; count < 6_000; count++) for (const kind of ['stored', 'changed']) dialogue.notify({ kind });
  assert.deepEqual(sent, { stored: 100, changed: 5_000 });
});
