/** What every client promises: once it is quiet, each view of a topic equals the server's. */
import process from 'node:process';
import { after, before, test } from 'node:test';
import * as apollo4 from '@apollo/client';
import * as apollo3 from 'apollo-client-3/core/index.js';
import { type HooksCluster, startHooksCluster } from '../react-hooks/hooks-cluster.ts';
import { installWindow } from '../react-hooks/mount.ts';
import { earlierApolloGuide, guide, hooks, library } from './clients.ts';
import { playVisit } from './visit.ts';

const clients = {
  'the library': library,
  'the hooks': hooks,
  'Apollo Client 3': guide('apollo', 'apollo-client-3/core/index.js'),
  'Apollo Client 4': guide('apollo'),
  'Apollo Client 3 with the guide of 0.5.0': earlierApolloGuide(apollo3),
  'Apollo Client 4 with the guide of 0.5.0': earlierApolloGuide(apollo4),
  urql: guide('urql'),
};
const seeds = [0, 1, 2].map((i) => 3 * Number(process.env.SEED ?? 0) + i);

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: HooksCluster;
before(async () => {
  resources.use(installWindow());
  cluster = await startHooksCluster(resources, 3);
});

// Visits mostly wait for a client to notice a fault, so all run at the same time.
test('after navigation, changes and faults, every view equals the server’s', { concurrency: true }, async (t) => {
  const visits = Object.entries(clients).flatMap(([name, client]) =>
    seeds.map((seed) => t.test(`${name}, seed ${seed}`, () => playVisit(cluster, client, seed))),
  );
  await Promise.all(visits);
});
