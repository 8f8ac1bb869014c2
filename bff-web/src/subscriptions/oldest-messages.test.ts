import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { OldestMessages } from './oldest-messages.ts';

test('an expiry that the feed has not reported is noticed, by one more read for each new feed', async (t) => {
  const clock = new ManualClock(0);
  const items = ['first', 'second'].map((id) => ({ id, hlc: '0'.repeat(16) }));
  let reads = 0;
  let rounds = 0;
  const cluster = {
    writes: 0,
    async messages() {
      reads++;
      return { items: [...items], topic: { digest: 'any' }, token: encodeToken(new Map()) };
    },
  };
  const changes = { knownSinceMs: clock.monotonicMs(), stands: () => ++rounds > 0, need: t.mock.fn() };
  const quotas = { subscribeAs: () => () => undefined };
  const caller = { identity: { subject: 'ada', scopes: ['messages:read'] }, signal: t.signal };
  const oldest = new OldestMessages({ cluster, changes, quotas, clock }, 'bff-web').follow(caller, 'room');
  const nextId = async () => (await oldest.next()).value.id;
  const readsAfter = async (ms) => {
    clock.advance(ms);
    const before = rounds;
    await until('a round has passed', () => rounds > before);
    return reads;
  };
  assert.equal(await nextId(), 'first');

  items.shift();
  assert.equal(await readsAfter(29_000), 1);
  assert.equal(await readsAfter(1_000), 2);
  assert.equal(await nextId(), 'second');
  assert.equal(await readsAfter(60_000), 2);

  items.shift();
  changes.knownSinceMs = clock.monotonicMs();
  assert.equal(await readsAfter(30_000), 3);
  assert.equal(await nextId(), null);
  assert.equal(changes.need.mock.callCount(), reads, 'each read keeps the feed open');
});
