/** What the clients of one cell must not see of another. Both have the same subject and use the same topics. */
import assert from 'node:assert/strict';
import type { Grapevine } from '@grapevine/client/connect.ts';
import { until } from '../../../fixtures/until.ts';

export const gateway = 'https://g.example:8443';

export interface Tenant {
  readonly cell: string;
  readonly token: string;
  readonly client: Grapevine;
}

/** Subscriptions, signals and presence, which use WebSockets. Publishes one message to `orders` in each cell. */
export async function checkLiveSeparation(...tenants: readonly Tenant[]): Promise<void> {
  const enough = new AbortController();
  const { signal } = enough;
  const listeners = await Promise.all(
    tenants.map(async (tenant) => {
      const { client, cell } = tenant;
      const [messages, signals] = [client.subscribe('orders', { signal }), client.signals('orders', { signal })];
      await Promise.all([messages.ready, signals.ready]);
      const room = await client.presence('orders', { state: cell, signal });
      return { ...tenant, room, messages: bodiesOf(messages), signals: bodiesOf(signals) };
    }),
  );
  // One after the other: whatever leaks from the first has arrived when the second has got its own.
  for (const { client, cell, messages, signals, room } of listeners) {
    await client.publish('orders', `of ${cell}`);
    await client.signal('orders', `of ${cell}`);
    await until(`${cell} has got its own`, () => [messages, signals, room.members].every(({ length }) => length > 0));
  }
  for (const { cell, messages, signals, room } of listeners) {
    const present = room.members.map(({ state }) => state);
    assert.deepEqual([messages, signals, present], [[`of ${cell}`], [`of ${cell}`], [cell]]);
  }
  enough.abort();
}

function bodiesOf(events: AsyncIterable<{ readonly body: unknown }>): readonly unknown[] {
  const bodies: unknown[] = [];
  void (async () => {
    for await (const { body } of events) bodies.push(body);
  })();
  return bodies;
}

/** Reads by all three APIs, and places of the other cell. */
export async function checkStoredSeparation(own: Tenant, other: Tenant): Promise<void> {
  const page = '/mobile/v1/topics/orders/messages';
  const reads: readonly Call[] = [
    { path: page },
    { path: '/web/graphql', body: { query: '{ messages(topic: "orders", first: 9) { edges { node { body } } } }' } },
    { path: '/grapevine.v1.Messages/List', body: { topic: 'orders' } },
  ];
  for (const read of reads) {
    // The second round finds the caches warm.
    for (const tenant of [other, own, other, own]) {
      assert.deepEqual((await call(tenant, read)).text.match(/of (eu|us)/g), [`of ${tenant.cell}`], read.path);
      assert.match((await call(tenant, { ...read, origin: `https://${tenant.cell}.example:8443` })).text, /"of /);
    }
    assert.match(
      (await call(own, { ...read, origin: `https://${other.cell}.example:8443` })).text,
      /belong to the cell/,
    );
  }
  const { id } = await other.client.publish('secrets', 'of the other');
  const { consistencyToken } = await call(other, { path: page });
  const message = { path: `/mobile/v1/messages/${id}` };
  assert.equal((await call(other, message)).status, 200);
  assert.equal((await call(own, message)).status, 404);

  const query = '{ messages(topic: "orders", first: 1) { edges { cursor } } }';
  const [, cursor] = /"cursor":"(.*?)"/.exec((await call(other, { path: '/web/graphql', body: { query } })).text) ?? [];
  const misplaced: readonly Call[] = [
    { path: page, headers: { 'grapevine-consistency': consistencyToken } },
    { path: `${page}?after=${cursor}` },
    { path: `/mobile/v1/sync?since=${consistencyToken}` },
  ];
  for (const read of misplaced) {
    assert.equal((await call(other, read)).status, 200, read.path);
    assert.match((await call(own, read)).text, /is from another cell.*INVALID_CURSOR|INVALID_CURSOR.*another cell/);
  }
  const resumed = own.client.subscribe('orders', { since: consistencyToken, signal: AbortSignal.timeout(60_000) });
  await assert.rejects(resumed[Symbol.asyncIterator]().next(), { code: 'INVALID_CURSOR' });
}

interface Call {
  readonly path: string;
  readonly origin?: string;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Without retries. */
export async function call({ token }: Tenant, { origin = gateway, path, body, headers }: Call) {
  const response = await fetch(origin + path, {
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...headers },
  });
  const consistencyToken = response.headers.get('grapevine-consistency') ?? '';
  return { status: response.status, consistencyToken, text: await response.text() };
}
