/** The manual's programs for tenants, roles, claims, deleting an account and reminders, run as they are printed. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { recipesIn, runRecipe } from '../recipes.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 1 }), stopCluster);
});

const sections = [
  'docs/how-to/patterns.md#choose-topics-for-a-multi-tenant-app',
  'docs/how-to/patterns.md#show-one-record-to-several-roles-with-different-permissions',
  'docs/how-to/patterns.md#claim-something-so-that-only-one-caller-wins',
  'docs/how-to/patterns.md#delete-a-user-account-and-all-its-data-from-your-backend',
  'docs/how-to/job-recipes.md#send-a-reminder-later-unless-it-is-cancelled',
];

for (const section of sections) {
  test(`the program in ${section} prints what the page shows, with the scopes that it names`, async () => {
    const recipes = recipesIn(section);
    assert.equal(recipes.length, 1);
    assert.equal(await runRecipe(cluster, recipes[0].code), recipes[0].output);
  });
}
