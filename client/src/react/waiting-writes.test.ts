import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memoryStorage } from '../publishing/memory-storage.fixture.ts';
import { jwt, startGateway } from '../transport/gateway.fixture.ts';
import { ShownWrites } from './shown-writes.ts';
import { WaitingWrites } from './waiting-writes.ts';

test('a write that waits for its turn is stored as it was at the call', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const writes = new WaitingWrites(clientWith({ token: jwt('ada') }), undefined);
  const card = { n: 1 };
  const bytes = Uint8Array.of(1);
  const calls = ['first', card, bytes].map((body) => writes.publish('cards', 'key', body, {}));
  card.n = bytes[0] = 2;
  await Promise.all([...calls, pass(1)]);
  assert.deepEqual(gateway.stored, ['ada: first', 'ada: {"n":1}', 'ada: AQ==']);
});

test('writes of another tab are shown in the order in which the outbox will send them', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  gateway.isReachable = false;
  const storage = memoryStorage();
  const [here, there] = [1, 2].map(() => {
    const client = clientWith({ token: jwt('ada') });
    return new WaitingWrites(client, client.outbox({ storage }));
  });
  t.after(here.start());
  const host = { signal: t.signal, changed() {}, wrote() {} };
  const shown = new ShownWrites({ writes: here, topic: 'cards', hasArrived: () => false }, host);
  for (const [i, writes] of [here, there, here].entries()) {
    await Promise.all([writes.publish('cards', 'key', i, {}), pass(0.5)]);
  }
  await pass(6);
  for (const list of [shown.unsent, here.waitingIn('cards')]) {
    assert.equal(list.map(({ body }) => body).join(), '0,1,2');
  }
});
