import assert from 'node:assert/strict';
import { setInterval as ticks } from 'node:timers/promises';
import type { Grapevine } from '@grapevine/client/connect.ts';
import { until } from '../../../fixtures/until.ts';
import { untilRootsEqual } from '../../node-api.ts';
import type { MixedCluster } from './mixed-cluster.ts';

export interface Application {
  /**
   * Stops publishing. Asserts that every node has each acknowledged message once, and that the subscriber has received
   * all of these and no id twice. A retry can reach a second node while the first one stops. The subscriber may then
   * get a copy from each, and the id may change if the response has said so.
   */
  assertComplete(cluster: MixedCluster): Promise<void>;
}

/** Publishes five messages a second until `library` is closed, and records which were acknowledged and received. */
export function startApplication(library: Grapevine): Application {
  const acknowledged: { readonly id: string; readonly idMayChange: boolean }[] = [];
  const received: { readonly id: string; readonly body: unknown }[] = [];
  const errors: unknown[] = [];
  const subscription = library.subscribe('steady');
  let isOver = false;
  const publish = async () => {
    for await (const _ of ticks(200)) {
      if (isOver) return;
      acknowledged.push(await library.publish('steady', acknowledged.length, { key: 'counter' }));
    }
  };
  const receive = async () => {
    for await (const { id, body } of subscription) received.push({ id, body });
  };
  const [publishing] = [publish(), receive()].map((work) => work.catch((error) => errors.push(error)));
  return {
    async assertComplete({ nodes }) {
      isOver = true;
      await publishing;
      assert.deepEqual(errors, []);
      await untilRootsEqual(nodes);
      const numbers = [...acknowledged.keys()];
      for (const node of nodes) {
        const stored = (await node.topic('steady')).toSorted((a, b) => Number(a.body) - Number(b.body));
        assert.deepEqual(
          stored.map(({ body }) => Number(body)),
          numbers,
          node.name,
        );
        const changed = acknowledged.filter(({ id, idMayChange }, i) => !idMayChange && stored[i]?.id !== id);
        assert.deepEqual(changed, [], node.name);
        const ids = new Set(stored.map(({ id }) => id));
        await until('the subscriber has all messages', () => ids.isSubsetOf(new Set(received.map(({ id }) => id))));
      }
      assert.equal(new Set(received.map(({ id }) => id)).size, received.length);
      assert.deepEqual(new Set(received.map(({ body }) => body)), new Set(numbers));
      for (const copies of Map.groupBy(received, ({ body }) => body).values()) {
        if (copies.length === 1) continue;
        const found = (await nodes[0]?.messages(copies.map(({ id }) => id))) ?? [];
        const origins = new Set(found.flatMap((message) => message?.origin ?? []));
        assert.equal(origins.size, copies.length, `each copy is in another log: ${JSON.stringify(found)}`);
      }
    },
  };
}
