import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryStorage } from '../publishing/memory-storage.fixture.ts';
import { jwt, startGateway } from '../transport/gateway.fixture.ts';
import { ShownWrites } from './shown-writes.ts';
import { WaitingWrites } from './waiting-writes.ts';

test('a write that waits for its turn is stored as it was at the call', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const writes = new WaitingWrites(clientWith({ token: jwt('ada') }), undefined);
  const [card, bytes] = [{ n: 1 }, Uint8Array.of(1)];
  const calls = ['first', card, bytes].map((body) => writes.publish('cards', 'key', body, {}));
  card.n = bytes[0] = 2;
  await Promise.all([...calls, pass(1)]);
  assert.deepEqual(gateway.stored, ['ada: first', 'ada: {"n":1}', 'ada: AQ==']);
});
