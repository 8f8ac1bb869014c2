import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/client/connect.ts';
import { TransportError } from '@grapevine/client/transport/json-request.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { jobOf } from '../outgoing/job.fixture.ts';
import { UnsupportedMessage } from '../outgoing/target.ts';
import { topicTarget } from '../outgoing/topic-target.ts';
import { InOrderPublisher } from './in-order-publisher.ts';

const drafts = ['a', 'b', 'c'].map((body) => ({ publication: { topic: 'jobs', body, idempotencyKey: body } }));
const full = { error: new GrapevineError('QUEUE_FULL', 'Full.', 0) };

function publisherWith(publishAll) {
  return new InOrderPublisher('bridge/in', { acks: 1, topic: 'jobs' }, { publishAll }, recordingLog().log);
}

test('waits while a queue is full, and makes no dead letters', async () => {
  const stored = new Set();
  let room = 0;
  const publisher = publisherWith(async (messages, { inOrder }) => {
    assert.equal(inOrder, true);
    room++;
    return messages.map(({ body }) =>
      stored.has(body) || stored.size < room ? { id: stored.add(body) && body } : full,
    );
  });
  assert.equal(await publisher.publish(drafts, new AbortController().signal), 0);
  assert.deepEqual([...stored], ['a', 'b', 'c']);
});

test('does not report messages as published if it is stopped meanwhile', async () => {
  const stop = new AbortController();
  const publisher = publisherWith(async (messages) => {
    stop.abort();
    return messages.map(() => full);
  });
  await assert.rejects(publisher.publish(drafts, stop.signal), { name: 'AbortError' });
});

test('each message is stored with its receipt, even if it is refused, was left out, or its queue has little room', async () => {
  const stored = [];
  const publisher = publisherWith(async (messages, { atomic }) => {
    const jobs = messages.filter(({ topic }) => topic === 'jobs');
    let error: GrapevineError | undefined;
    if (jobs.length > 2) error = new GrapevineError('QUEUE_FULL', 'no room');
    else if (jobs.some(({ body }) => body === 'refused')) error = new GrapevineError('SCHEMA_MISMATCH', 'no order');
    assert.equal(atomic, true);
    if (error === undefined) stored.push(messages.map(({ topic, body }) => `${topic} ${body}`).join(', '));
    return messages.map(() => ({ error }));
  });
  const bodies = { 1: 'a', 2: 'b', 4: 'refused', 5: 'c' };
  const drafts = Object.entries(bodies).map(([index, body]) => ({
    index: Number(index),
    origin: index,
    publication: { topic: 'jobs', body },
  }));
  const receiptOf = (start, end) => ({ topic: 'receipts', body: `${start}-${end}` });
  const { signal } = new AbortController();
  assert.equal(await publisher.publishWithReceipts(drafts, { count: 7, receiptOf }, signal), 1);
  await publisher.publishWithReceipts([], { count: 2, receiptOf }, signal);
  assert.deepEqual(stored, [
    'jobs a, jobs b, receipts 0-4',
    'bridge/in.dead refused, receipts 4-5',
    'jobs c, receipts 5-7',
    'receipts 0-2',
  ]);
});

test('a message that is too large for a proxy in front of the gateway is a dead letter, in every route', async () => {
  const response = new Response('<html>', { status: 413 });
  const tooLarge = new TransportError('no JSON', 'status 413', { url: '/mobile/v1/outbox', response });
  const stored = [];
  const publisher = publisherWith(async (messages) => {
    if (JSON.stringify(messages).includes('large')) throw tooLarge;
    return messages.map(({ topic }) => ({ id: stored.push(topic) }));
  });
  const both = ['large', 'small'].map((body, index) => ({ index, origin: '', publication: { topic: 'jobs', body } }));
  const { signal } = new AbortController();
  await publisher.publish(both, signal);
  await publisher.publishWithReceipts(both, { count: 2, receiptOf: () => ({ topic: 'receipts' }) }, signal);
  assert.deepEqual(stored, ['jobs', 'bridge/in.dead', 'bridge/in.dead', 'receipts', 'jobs', 'receipts']);
  const target = topicTarget({ topic: 'jobs', acks: 1 }, 'here', { publish: () => Promise.reject(tooLarge) });
  await assert.rejects(target.store(jobOf('large'), []), UnsupportedMessage);
});

test('after a failure, the messages of other keys no longer wait for room', async (t) => {
  const stop = new AbortController();
  t.after(() => stop.abort());
  const signals = new Map();
  const publisher = publisherWith(async ([{ key }], { signal }) => {
    signals.set(key, signal);
    if (key === 'fails') throw new GrapevineError('UNAVAILABLE', 'away');
    return [full];
  });
  const keyed = ['waits', 'fails'].map((key) => ({ publication: { topic: 'jobs', key, body: '' } }));
  await assert.rejects(publisher.publish(keyed, stop.signal), { code: 'UNAVAILABLE' });
  assert.equal(signals.get('waits').aborted, true);
});
