import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serializeTree } from '../merkle/thex-tree.ts';
import { maxCheckpointMessages, ReceivedMessages, SentMessages } from './pipeline.ts';

/** Each letter is a message. A capital is that message with another body. */
const messagesOf = (letters: string) => Array.from(letters, (body) => ({ id: body.toLowerCase(), body }));

function checkpointOf(letters: string, sent = new SentMessages()) {
  for (const message of messagesOf(letters)) sent.add(message);
  return sent.checkpoint();
}

function compare(checkpoint: Uint8Array, letters: string, received = new ReceivedMessages()) {
  for (const message of messagesOf(letters)) received.add(message);
  return received.compare(checkpoint);
}

test('accepts any number of messages that arrive as they were sent', () => {
  for (const letters of ['', 'a', 'ab', 'aba', 'abcdefg']) {
    assert.deepEqual(compare(checkpointOf(letters), letters), { valid: true, messages: letters.length });
  }
});

test('names the first difference', () => {
  const cases = {
    bcd: 'missing a 0',
    abd: 'missing c 2',
    abc: 'missing d 3',
    '': 'missing a 0',
    aBcD: 'altered b 1',
    acbd: 'out-of-order b 1',
    dabc: 'out-of-order a 0',
    abbcd: 'unexpected b 2',
    axbcd: 'unexpected x 1',
    abcdd: 'unexpected d 4',
    axcd: 'missing b 1',
  };
  for (const [letters, expected] of Object.entries(cases)) {
    const { problem, id, index } = compare(checkpointOf('abcd'), letters);
    assert.equal(`${problem} ${id} ${index}`, expected, letters);
  }
});

test('text equals its bytes, and ids may be any text', () => {
  const [sent, received] = [new SentMessages(), new ReceivedMessages()];
  sent.add({ id: 'first', body: 'Zoë' });
  sent.add({ id: '李', body: '' });
  received.add({ id: 'first', body: new TextEncoder().encode('Zoë') });
  assert.equal(received.compare(sent.checkpoint()).reason, 'Message 李 is missing.');
});

test('notices a checkpoint that was lost with all its messages, and continues after it and after a restart', () => {
  const [sent, received] = [new SentMessages(), new ReceivedMessages()];
  assert.ok(compare(checkpointOf('ab', sent), 'ab', received).valid);
  checkpointOf('cd', sent);
  assert.equal(compare(checkpointOf('ef', sent), 'ef', received).problem, 'checkpoint-missing');
  assert.ok(compare(checkpointOf('gh', sent), 'gh', received).valid);
  assert.ok(compare(checkpointOf('ij'), 'ij', received).valid);
});

test('notices a batch that arrives twice with its checkpoint, and the loss of the first batches', () => {
  const sent = new SentMessages();
  const batches = ['ab', 'cd', 'ef'].map((letters) => [checkpointOf(letters, sent), letters]);
  const cases = { '0112': '- - repeated -', '0012': '- repeated - -', '12': 'missing -', '0102': '- - - missing' };
  for (const [order, expected] of Object.entries(cases)) {
    const received = new ReceivedMessages();
    const problems = Array.from(order, (i) => compare(...batches[i], received).problem ?? '-');
    assert.equal(problems.join(' ').replaceAll('checkpoint-', ''), expected, order);
  }
});

test('a parsed body counts as its JSON', () => {
  const [sent, received] = [new SentMessages(), new ReceivedMessages()];
  for (const body of [{ crates: 4 }, 7, null]) {
    sent.add({ id: 'a', body: JSON.stringify(body) });
    received.add({ id: 'a', body });
  }
  assert.deepEqual(received.compare(sent.checkpoint()), { valid: true, messages: 3 });
});

test('rejects corrupted checkpoints and other trees', () => {
  const whole = checkpointOf('abc');
  const corrupted = Array.from(whole, (byte, i) => whole.with(i, byte ^ 1));
  for (const bytes of [...corrupted, whole.subarray(1), serializeTree([Uint8Array.of(1), Uint8Array.of(48)]), 'text']) {
    assert.equal(compare(bytes, 'abc').problem, 'checkpoint-invalid');
  }
});

test('limits ids and messages at the producer, and finds what exceeds them at the consumer', () => {
  const [sent, received] = [new SentMessages(), new ReceivedMessages()];
  for (const id of ['', 'x'.repeat(225)]) assert.throws(() => sent.add({ id, body: '' }), RangeError);
  sent.add({ id: 'x'.repeat(224), body: '' });
  received.add({ id: 'x'.repeat(300), body: '' });
  assert.equal(received.compare(sent.checkpoint()).problem, 'missing');

  for (const message of messagesOf('a'.repeat(maxCheckpointMessages))) sent.add(message);
  assert.throws(() => sent.add({ id: 'a', body: '' }), RangeError);
  assert.equal(compare(sent.checkpoint(), 'a'.repeat(maxCheckpointMessages + 5), received).problem, 'unexpected');
});
