import assert from 'node:assert/strict';
import { setInterval as ticks } from 'node:timers/promises';
import type { Grapevine } from '@grapevine/client/connect.ts';
import { until } from '../../fixtures/until.ts';
import { untilRootsEqual } from '../node-api.ts';
import type { MixedCluster } from './mixed-cluster.ts';

export interface Application {
  /** Stops publishing. Asserts that the subscriber and every node have each acknowledged message once. */
  assertComplete(cluster: MixedCluster): Promise<void>;
}

/** Publishes five messages a second until `library` is closed, and records which were acknowledged and received. */
export function startApplication(library: Grapevine): Application {
  const [acknowledged, received, errors] = [[], [], []] as [string[], string[], unknown[]];
  const subscription = library.subscribe('steady');
  let isOver = false;
  const publish = async () => {
    for await (const _ of ticks(200)) {
      if (isOver) return;
      acknowledged.push((await library.publish('steady', acknowledged.length, { key: 'counter' })).id);
    }
  };
  const receive = async () => {
    for await (const { id } of subscription) received.push(id);
  };
  const [publishing] = [publish(), receive()].map((work) => work.catch((error) => errors.push(error)));
  return {
    async assertComplete({ nodes }) {
      isOver = true;
      await publishing;
      assert.deepEqual(errors, []);
      await until('the subscriber has all messages', () => received.length >= acknowledged.length);
      assert.deepEqual(received.toSorted(), acknowledged.toSorted());
      await untilRootsEqual(nodes);
      for (const node of nodes) {
        const stored = (await node.topic('steady')).map(({ id }) => id);
        assert.deepEqual(stored.toSorted(), acknowledged.toSorted(), node.name);
      }
    },
  };
}
