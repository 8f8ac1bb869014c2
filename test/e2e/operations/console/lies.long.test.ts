/** The verdicts of the console while responses are falsified on their way to the browser. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';
import { liesAbout } from '../audit/lies.ts';
import { startBrowser } from './browser.ts';
import { ConsolePage } from './console-page.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const random = new SeededRandom(Number(process.env['SEED'] ?? 1));

let screen: ConsolePage;
let ids: string[];
/** The last true value of each root field, and functions that falsify them. */
const truths = {};
let lies = {};

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const browser = resources.adopt(await startBrowser(), (one) => one.close());
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 2 }), stopCluster);
  const nodes = nodeApis(cluster);
  const messages = ['kept', 'erased'].map((body) => ({ topic: 'drafts', body, key: body, headers: { a: 'b' } }));
  ids = (await nodes[0].publish({ messages })).results.map(({ id }) => id);
  await nodes[0].erase(ids.slice(1));
  await untilRootsEqual(nodes);
  screen = await ConsolePage.open(browser, cluster);
  resources.defer(() => screen.page.unrouteAll({ behavior: 'ignoreErrors' }));
  await screen.page.route('**/web/graphql', async (route) => {
    const json = await (await route.fetch()).json();
    for (const [field, value] of Object.entries(json.data ?? {})) {
      truths[field] = value;
      if (field in lies) json.data[field] = lies[field](value);
    }
    await route.fulfill({ json });
  });
});

/** Opens a page anew, so that it reads everything with these lies. */
async function open(hash, told = {}) {
  await screen.go('#/revocations');
  await screen.page.getByText('There are none.').waitFor();
  lies = told;
  await screen.go(hash);
}

async function verdictOn(id, told?) {
  await open(`#/messages/${id}`, told);
  return screen.page.locator('.outcome b').textContent();
}

const sampleOf = (all, count) => Array.from({ length: count }, () => all.splice(random.below(all.length), 1)[0]);

test('a message is not proven if any of its fields, or its proof, was changed', async () => {
  assert.equal(await verdictOn(ids[0]), 'Proven');
  const changes = {
    id: ids[1],
    topic: 'payments',
    createdAt: '2020-01-01T00:00:00.000Z',
    contentType: 'text/html',
    key: undefined,
    origin: '0'.repeat(32),
    seq: 7,
    headers: {},
    body: 'other',
    author: 'treasurer',
  };
  for (const [field, value] of Object.entries(changes)) {
    assert.equal(await verdictOn(ids[0], { message: (real) => ({ ...real, [field]: value }) }), 'Not proven', field);
  }
  await screen.picture('message-changed');
  for (const { name, tell } of sampleOf(liesAbout(truths.inclusionProof, {}, random), 6)) {
    assert.equal(await verdictOn(ids[0], { inclusionProof: tell }), 'Not proven', name);
  }
});

test('an erasure is proven, and a withheld message is not called erased', async () => {
  assert.equal(await verdictOn(ids[1]), 'Proven');
  await screen.page.getByText('erased on request of').waitFor();
  await screen.picture('message-erased');
  const withheld = { message: () => null, inclusionProof: (real) => ({ ...real, entry: null }) };
  assert.equal(await verdictOn(ids[0], withheld), 'Content not shown');
});

test('the replicas are not said to agree if statements are changed, replayed or withheld', async () => {
  const recorded = {};
  const replay = (real) => (recorded[real.node] ??= real);
  await open('#/', { nodeStatement: replay });
  await screen.page.getByRole('heading', { name: 'A statement does not verify' }).waitFor();
  await screen.picture('statement-replayed');
  const withheld = { name: 'withheld', tell: () => null };
  for (const { name, tell } of [...sampleOf(liesAbout(truths.nodeStatement, {}, random), 6), withheld]) {
    await open('#/', { nodeStatement: tell });
    const verdict = screen.page.locator('.verdict', { hasNotText: 'Checking' }).locator('h1');
    assert.match(await verdict.textContent(), /reported, not proven|does not verify/, name);
  }
  await screen.pictures('agreement-reported');
  lies = {};
  await screen.untilVerdict('equal', 'All replicas agree');
});
