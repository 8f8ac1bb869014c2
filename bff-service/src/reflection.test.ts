import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Health } from './generated/grpc/health/v1/health_pb.ts';
import { reflectionService } from './reflection.ts';

test('all callers together get a lookup every 10 ms, in turns, and one that has left takes none', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const reflection = reflectionService([Health]);
  const served: string[] = [];
  const ask = async (host, lookups, signal = new AbortController().signal) => {
    const requests = Array(lookups).fill({ host, messageRequest: { case: 'listServices' } });
    for await (const { validHost } of reflection.serverReflectionInfo(requests, { signal })) served.push(validHost);
  };
  const asked = [ask('a', 3), ask('x', 3, AbortSignal.abort()), ask('b', 1)];
  const seen = [];
  for (const ms of [9, 1, 10, 10, 10]) {
    await nextTurn();
    t.mock.timers.tick(ms);
    await nextTurn();
    seen.push(served.join(''));
  }
  assert.deepEqual(seen, ['', 'a', 'ab', 'aba', 'abaa']);
  await Promise.all(asked);
});
