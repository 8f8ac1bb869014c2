import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Dialogue } from './dialogue.ts';

test('at most 5,000 notices wait for a busy process', () => {
  const unsent: (() => void)[] = [];
  const channel = { isConnected: () => true, on: () => {}, send: (_message, onSent) => unsent.push(onSent) };
  const dialogue = new Dialogue(channel, { answer: async () => null, onNotice: () => {} });
  for (let count = 0; count < 6_000; count++) dialogue.notify(['http://gateway/page']);
  assert.equal(unsent.length, 5_000);
  for (const onSent of unsent.splice(0)) onSent();
  dialogue.notify(['http://gateway/page']);
  assert.equal(unsent.length, 1);
});
