import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { PublishStreamRequestSchema } from '../generated/grapevine/v1/messages_pb.ts';
import { publishStream } from './publish-stream.ts';

test('messages that were stored with a wrong date are not stored again', async () => {
  let stored = 0;
  const publish = async (_caller, { messages }) => {
    stored += messages.length;
    await turn();
    throw new GrapevineError('WRONG_DATE', 'The clock is behind.');
  };
  const ports = { clock: new ManualClock(), closing: new AbortController().signal, cluster: { publish } };
  const requests = Array(8).fill(create(PublishStreamRequestSchema, { message: { topic: 'a' } }));
  const responses = publishStream(ports, { identity: {} }, requests);
  assert.deepEqual(await Array.fromAsync(responses, ({ result }) => result.value.code), Array(8).fill('WRONG_DATE'));
  assert.equal(stored, 8);
});

test('a message waits while its service is over its share of a node, so no later one overtakes it', async () => {
  const stored = [];
  let attempts = 0;
  const publish = async (_caller, { messages }) => {
    if (++attempts === 1) throw new GrapevineError('RATE_LIMITED', 'The rest is kept for others.');
    stored.push(...messages.map(({ topic }) => topic));
    return { results: [], token: '' };
  };
  const closing = new AbortController().signal;
  const random = new SeededRandom(1);
  const ports = { clock: new ManualClock(), random, closing, requestTimeoutMs: 10_000, cluster: { publish } };
  const requests = ['a', 'b'].map((topic) => create(PublishStreamRequestSchema, { message: { topic } }));
  await Array.fromAsync(publishStream(ports, { identity: { subject: 'app', scopes: ['messages:write'] } }, requests));
  assert.equal(stored[0], 'a');
});
