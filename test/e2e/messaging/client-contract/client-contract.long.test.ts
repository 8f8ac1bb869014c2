/**
 * What every client promises: once it is quiet, each view of a topic equals the server's, and no view ever gets what
 * its user may not read. The tests are the parts of the same visits.
 */
import process from 'node:process';
import { after, before, test } from 'node:test';
import * as apollo4 from '@apollo/client';
import * as apollo3 from 'apollo-client-3/core/index.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { installWindow } from '../react-hooks/mount.ts';
import { type AgeingCluster, startAgeingCluster } from './ageing-cluster.ts';
import { apollo, apolloInReact, apolloWithOwnLinks, earlierApolloGuide, hooks, library, urql } from './clients.ts';
import { Visit } from './visit.ts';

const clients = {
  'the library': library,
  'the hooks': hooks,
  'Apollo Client 3': apollo(3),
  'Apollo Client 4': apollo(4),
  'Apollo Client 3 in React': apolloInReact(3),
  'Apollo Client 4 in React': apolloInReact(4),
  'Apollo Client 3 with its own links': apolloWithOwnLinks(3),
  'Apollo Client 4 with its own links': apolloWithOwnLinks(4),
  'Apollo Client 3 with the guide of 0.5.0': earlierApolloGuide(apollo3),
  'Apollo Client 4 with the guide of 0.5.0': earlierApolloGuide(apollo4),
  urql,
};
/** The clients share most of their code, so each gets other seeds. */
const seedsOf = (index) => [0, 1].map((i) => 100 * Number(process.env.SEED ?? 0) + 2 * index + i);
const plans = Object.entries(clients).flatMap(([name, client], i) =>
  seedsOf(i).map((seed) => ({ name: `${name}, seed ${seed}`, client, seed, topics: [`${seed}/a`, `${seed}/b`] })),
);

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: AgeingCluster;
const visits = new Map();
before(async () => {
  resources.use(installWindow());
  const { path } = resources.use(await temporaryFolder());
  cluster = resources.use(
    await startAgeingCluster(
      path,
      plans.flatMap(({ topics }) => topics),
    ),
  );
  for (const plan of plans) visits.set(plan.name, await Visit.prepare(resources, cluster, plan));
});

/** Visits mostly wait for a client to notice a fault, so all run at the same time. One that has failed ends. */
function inEachVisit(t, play) {
  const run = (name, visit) =>
    play(visit).catch((error) => {
      visits.delete(name);
      throw new Error(`after ${visit.steps.join(', ')}: ${error.cause ?? error}`);
    });
  return Promise.all([...visits].map(([name, visit]) => t.test(name, () => run(name, visit))));
}

test('after navigation, changes and faults, every view equals the server’s', { concurrency: true }, (t) =>
  inEachVisit(t, (visit) => visit.wander()),
);

test('views follow changes of permissions and of the user', { concurrency: true }, (t) =>
  inEachVisit(t, (visit) => visit.changeAccess()),
);

test('views catch up after a long absence, with closed logs and a large backlog', { concurrency: true }, async (t) => {
  for (const visit of visits.values()) visit.goOffline();
  await cluster.closeLogs();
  await inEachVisit(t, (visit) => visit.comeBack());
});
