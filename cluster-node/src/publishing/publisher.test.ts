import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { publishRequestSchema } from '@grapevine/shared/contracts/messages/publish.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { Publisher } from './publisher.ts';

/** A publisher whose replica stores everything at once. `steps` has the bodies that reached the replica together. */
function startPublisher(earlierPublish = () => undefined, schemas = undefined) {
  const steps: string[][] = [];
  let size = 0;
  const position = () => ({ id: `id-${size}`, seq: size++, hlc: '0'.repeat(16) });
  const settle = ({ ticket, drafts = [], timeoutMs }) => {
    // No other node responds.
    if (timeoutMs === limits.waitMs) return;
    const placements = drafts.map(position);
    publisher.finish({ type: 'settled', ticket, placements, heldBy: 1, acknowledged: true, keysSettled: true });
  };
  const publisher = new Publisher({
    origin: '0'.repeat(32),
    views: { earlierPublish },
    maxBodyBytes: 10,
    schemas,
    after: () => () => {},
    step: ({ type, orders, order }) => {
      if (type === 'await-holders') return settle(order);
      steps.push(orders.flatMap(({ drafts }) => drafts.map(({ body }) => String(body))));
      orders.forEach(settle);
    },
  });
  const publish = (author, ...messages) =>
    publisher.publish(
      author,
      publishRequestSchema.parse({ messages: messages.map((one) => ({ topic: 't', ...one })) }),
    );
  return { publisher, publish, steps };
}

test('publishes of one moment reach the replica together and in order, with keys or without, and each key once', async () => {
  const { publish, steps } = startPublisher();
  const outcomes = await Promise.all([
    publish('ann', { body: 'a' }),
    publish('ann', { body: 'b', idempotencyKey: 'k' }, { body: 'b again', idempotencyKey: 'k' }),
    publish('ann', { body: 'b again', idempotencyKey: 'k' }, { body: 'c' }),
    publish('bob', { body: 'd', idempotencyKey: 'k' }),
  ]);
  assert.deepEqual(steps, [['a', 'b', 'c', 'd']]);
  assert.deepEqual(
    outcomes.map(({ results }) => results.map(({ seq, duplicate }) => (duplicate ? `${seq} again` : seq))),
    [[0], [1, '1 again'], ['1 again', 2], [3]],
  );
});

test('a publish that cannot be stored never reaches the replica, and leaves its keys free', async () => {
  const { publish, steps } = startPublisher();
  const valid = { body: 'a', idempotencyKey: 'k' };
  const tooLarge = { code: 'PAYLOAD_TOO_LARGE', extensions: { message: 1 } };
  await assert.rejects(publish('ann', valid, { body: 'x'.repeat(11) }), tooLarge);
  await assert.rejects(publish('a'.repeat(10_000), valid), { code: 'INVALID_ARGUMENT' });
  assert.equal((await publish('ann', valid)).results[0].duplicate, false);
  assert.deepEqual(steps, [['a']]);
});

test('a key whose message is in a topic that the caller may not know refuses the whole publish', async () => {
  const stored = { id: 'first', entry: { topic: 'salaries', origin: 'f'.repeat(32), seq: 0, hlc: 0n } };
  const { publisher, publish, steps } = startPublisher((_author, key) =>
    key === 'stored' || (key === 'raced' && steps.length > 1) ? stored : undefined,
  );
  const reuse = (idempotencyKey) => {
    const messages = ['new', idempotencyKey].map((key) => ({ topic: 'orders', body: key, idempotencyKey: key }));
    const request = publishRequestSchema.parse({ messages, acks: 2 });
    return publisher.publish('shop', { ...request, mayRepeat: (topic) => topic === 'orders' });
  };
  const refusal = { code: 'FORBIDDEN', extensions: { message: 1 } };
  const pending = publish('shop', { topic: 'salaries', body: 'secret', idempotencyKey: 'pending' });
  await Promise.all([assert.rejects(reuse('pending'), refusal), assert.rejects(reuse('stored'), refusal), pending]);
  assert.deepEqual(steps, [['secret']]);
  // Another node has accepted the key at the same time, and its message owns it.
  await assert.rejects(reuse('raced'), refusal);
});

test('the retry of a stored message does not wait for the acks of its first attempt', async () => {
  const stored = { id: 'first', entry: { topic: 't', origin: '0'.repeat(32), seq: 0, hlc: 0n } };
  const { publisher, publish, steps } = startPublisher(() => (steps.length > 0 ? stored : undefined));
  const message = { topic: 't', body: 'a', idempotencyKey: 'k' };
  void publisher.publish('ann', publishRequestSchema.parse({ messages: [message], acks: 3, timeoutMs: limits.waitMs }));
  while (steps.length === 0) await turn();
  const retry = await Promise.race([publish('ann', message), turn()]);
  assert.equal(retry?.results[0].id, 'first');
});

test('a record that cannot be encoded fails by itself, and never reaches the replica', async () => {
  const { publisher, steps } = startPublisher();
  const record = { topic: 't', author: 'node:a', contentType: 'text/plain', headers: { why: '\ud83d' }, body: 'a' };
  await assert.rejects(publisher.append([record]), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(publisher.writeRecord(record, { acks: 1, timeoutMs: 0 }), { code: 'INVALID_ARGUMENT' });
  assert.deepEqual(steps, []);
});

test('the refusal of a message keeps its time for a retry', async () => {
  const requireMatch = () => {
    throw new GrapevineError('UNAVAILABLE', 'A later release has written the schema.', { retryAfterSeconds: 1 });
  };
  const { publish } = startPublisher(undefined, { requireMatch, withStoredType: (message) => message });
  await assert.rejects(publish('ann', { body: 'a' }), { retryAfterSeconds: 1, extensions: { message: 0 } });
});

test('one refusal names every message that is too large, also among those with the same key', async () => {
  const { publish, steps } = startPublisher();
  const large = { body: 'more than ten bytes', idempotencyKey: 'k' };
  const { extensions } = await publish('ann', large, { body: 'a' }, large, large).catch((error) => error);
  assert.equal(extensions.message, 0);
  assert.deepEqual(
    extensions.others.map(({ code, message }) => `${code} ${message}`),
    ['PAYLOAD_TOO_LARGE 2', 'PAYLOAD_TOO_LARGE 3'],
  );
  assert.deepEqual(steps, []);
});

test('a message that another node may accept is not listed among the refused ones', async () => {
  const requireMatch = () => {
    throw new GrapevineError('UNAVAILABLE', 'A later release has written the schema.');
  };
  const { publish } = startPublisher(undefined, { requireMatch, withStoredType: (message) => message });
  const published = publish('ann', { body: 'more than ten bytes' }, { body: 'a' });
  await assert.rejects(published, { code: 'UNAVAILABLE', extensions: { message: 1 } });
});
