import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OpenStreams } from './open-streams.ts';

test('the WebSockets and streams of a route for long polls are dismissed, but not its waiting polls', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const ended = [];
  const request = (name, isLongPoll, responseStartedMs) => ({
    isLongPoll,
    client: { responseStartedMs, endStream: () => ended.push(name) },
  });
  new OpenStreams([request('stream', false, 1), request('poll', true), request('beside polls', true, 1)]).dismiss();
  t.mock.timers.tick(3_000);
  assert.deepEqual(ended, ['stream', 'beside polls']);
});
