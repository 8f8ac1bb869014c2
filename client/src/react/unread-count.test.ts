import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { followUnread } from './unread-count.ts';

const stored = ({ key, endsKey }, ms) => ({
  ...{ id: `${ms}`, key, endsKey },
  ...{ author: 'bob', headers: {}, createdAt: new Date(ms) },
});
const never = () => new Promise(() => undefined);

/** Returns the count after `messages` have arrived in this order, and then the erasure of `erasedId`. */
async function countOf(messages, erasedId?) {
  const arrived = Promise.withResolvers();
  const handled = Promise.withResolvers();
  let isErased = erasedId === undefined;
  const client = {
    async *subscribe() {
      const isLast = isErased;
      yield* messages.filter(({ id }) => !(isLast && id === erasedId));
      arrived.resolve();
      if (!isLast) await handled.promise;
    },
    async *erasures() {
      if (isErased) await never();
      await arrived.promise;
      isErased = true;
      yield { id: erasedId };
      handled.resolve();
      await never();
    },
    expirations: () => ({ next: never }),
  };
  const shown = [];
  await followUnread(client, 'news', { reader: 'ada' }, ({ count }) => shown.push(count), new AbortController().signal);
  return shown.at(-1);
}

const liveKeys = (messages) => [...new Map(messages.map((one) => [one.key, one])).values()].filter((m) => !m.endsKey);

test('a key counts unless it has ended, in whatever order its versions arrive', async () => {
  const version = fc.record({ key: fc.constantFrom('a', 'b'), endsKey: fc.boolean(), node: fc.nat(2) });
  await fc.assert(
    fc.property(fc.array(version, { maxLength: 8 }), async (versions) => {
      const messages = versions.map(stored);
      const logAfterLog = messages.toSorted((a, b) => versions[a.id].node - versions[b.id].node);
      assert.equal(await countOf(logAfterLog), liveKeys(messages).length);
    }),
  );
});

test('the count is right after the erasure of any version, also of one that arrived early', async () => {
  const messages = [false, true, false].map((endsKey, ms) => stored({ key: 'a', endsKey }, ms));
  const cases = ['10', '021', '201', '120'].flatMap((order) => [...order].map((erasedId) => [order, erasedId]));
  await Promise.all(
    cases.map(async ([order, erasedId]) => {
      const left = messages.filter(({ id }) => order.includes(id) && id !== erasedId);
      const arrivals = [...order].map((id) => messages[id]);
      assert.equal(await countOf(arrivals, erasedId), liveKeys(left).length, `${order} without ${erasedId}`);
    }),
  );
});
