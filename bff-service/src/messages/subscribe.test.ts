import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import { SubscribeRequestSchema } from '../generated/grapevine/v1/messages_pb.ts';
import { subscribe } from './subscribe.ts';

test('streams that replay a history leave turns of the event loop to other callers', async () => {
  const page = Array(100).fill({ token: 'later' });
  const stream = () => {
    const steps = [{ done: false, value: page }, { done: true }];
    return { nextBatch: async () => steps.shift(), return: async () => {} };
  };
  const ports = {
    cluster: { currentToken: async () => 'token', stream },
    closing: new AbortController().signal,
    heartbeatMs: 60_000,
    slowReaderMs: 60_000,
    longLists: new Turns(1),
  };
  const ended = [];
  const replay = async (subject) => {
    const responses = subscribe(ports, { identity: { subject } }, create(SubscribeRequestSchema), () => {});
    assert.equal((await Array.fromAsync(responses)).length, 1 + page.length);
    ended.push(subject);
  };
  const replays = [...Array.from({ length: 20 }, () => replay('greedy')), replay('modest')];
  await nextTurn().then(nextTurn).then(nextTurn);
  assert.ok(ended.includes('modest') && ended.length <= 4, `${ended}`);
  await Promise.all(replays);
});
