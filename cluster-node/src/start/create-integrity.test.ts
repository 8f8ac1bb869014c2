import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { createIntegrity } from './create-integrity.ts';

test('a stop ends the requests to a peer that hangs, which then does not count as lacking a copy', async () => {
  const peer = { name: 'node-2', http: 'http://127.0.0.1:9', state: 'alive' };
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const digest = { ...peer, http: { host: '127.0.0.1', port: 9 }, udp: { host: '127.0.0.1', port: 9 } };
  const replica = { members: () => [digest], membership: { rivalOf: () => undefined }, messagesAt: () => 0 };
  const driver = { replica, events: new EventEmitter() };
  const requests: AbortSignal[] = [];
  const fetch = async (_, { signal }) => {
    requests.push(signal);
    await once(signal, 'abort');
    throw signal.reason;
  };
  const startup = {
    config: { node: { name: 'node-1', scrub: {} } },
    clock: systemClock,
    random: systemRandom,
    logger: createLogger({ name: 'test', level: 'silent' }),
  };
  const stopping = new AbortController();
  const data = { store: { log }, signer: { origin: '0'.repeat(32) } };
  const network = { access: { signer: { sign: () => '' }, fetch } };
  const { forks, copies } = createIntegrity(startup, data, network, { driver }, stopping.signal);
  const results = Promise.allSettled([forks.compareWith(peer), Array.fromAsync(copies('a'.repeat(32), 0))]);
  await until(() => requests.length === 2);
  stopping.abort();
  assert.deepEqual(
    requests.map(({ aborted }) => aborted),
    [true, true],
  );
  assert.deepEqual(
    (await results).map(({ status }) => status),
    ['rejected', 'rejected'],
  );
});
