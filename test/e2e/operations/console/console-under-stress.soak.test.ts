/**
 * The console in a real browser, with many tabs and groups, and while its cluster fails. The tests depend on each
 * other.
 */
import assert from 'node:assert/strict';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import type { Browser } from 'playwright-core';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { pauseProcess } from '../../../fixtures/pause-process.ts';
import { snapshotFolder } from '../../../fixtures/snapshot-folder.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { WebClient } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';
import { NodeFamily } from '../../node-process.ts';
import { startBrowser } from './browser.ts';
import { ConsolePage } from './console-page.ts';
import { steadyPublishes } from './steady-publishes.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

/** Comparisons several times a second instead of every half minute, so that a fork is soon found and soon over. */
const environment = { GRAPEVINE_NODE__SCRUB__COMPARE_MS: '300' };

let dataDir: string;
let browser: Browser;
let cluster: Cluster;
let screen: ConsolePage;

async function start(): Promise<Cluster> {
  return resources.adopt(await startCluster({ dataDir, environment }), stopCluster);
}

const first = () => nodeApis(cluster)[0] ?? assert.fail();
const publish = (...bodies: readonly string[]) =>
  first().publish({ messages: bodies.map((body) => ({ topic: 'console', body })) });

/**
 * Starts node-1 from its backup where the others do not see it, as after a restore behind a partition; returns its
 * directory.
 */
async function restoreAndWriteAlone(body: string): Promise<string> {
  const family = resources.use(
    await NodeFamily.create({ dataDir: join(dataDir, 'alone'), basePort: await freeBasePort(1) }),
  );
  await rename(join(dataDir, 'backup'), family.folder(1));
  const alone = await family.start(1, { GRAPEVINE_NODE__SEEDS: '[]' });
  await alone.api.publish({ messages: [{ topic: 'console', body }] });
  await alone.end('SIGTERM');
  return family.folder(1);
}

before(async () => {
  ({ path: dataDir } = resources.use(await temporaryFolder()));
  browser = resources.adopt(await startBrowser(), (one) => one.close());
  cluster = await start();
  await publish('one', 'two');
  const client = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  await client.queue('labels').define({ paused: true });
  client.close();
  await untilRootsEqual(nodeApis(cluster));
  screen = await ConsolePage.open(browser, cluster);
});

test('seven tabs of one browser are all live, and show a message as it comes', async () => {
  const profile = await browser.newContext({ viewport: { width: 1_360, height: 900 } });
  const tabs: ConsolePage[] = [];
  for (let i = 0; i < 7; i++) {
    const tab = await ConsolePage.openIn(profile, cluster);
    // Seven pages draw at once, on a machine that may be busy.
    tab.page.setDefaultTimeout(120_000);
    await tab.untilVerdict('equal', 'All replicas agree');
    await tab.go('#/topics/tabs');
    await tab.page.getByRole('button', { name: 'Publish a test message…' }).click();
    await tab.page.getByText('Watched on 3 of 3 nodes').waitFor();
    tabs.push(tab);
  }
  await tabs.at(-1)?.page.getByLabel('Test message').fill('to all tabs');
  await tabs.at(-1)?.page.getByRole('button', { name: 'Publish' }).click();
  for (const tab of tabs) {
    await tab.page.locator('.messages pre', { hasText: 'to all tabs' }).waitFor();
    await tab.page.locator('.connection[data-connection="live"]').waitFor();
    assert.deepEqual(tab.complaints, []);
  }
  await tabs.at(-1)?.picture('seventh-tab');
  await profile.close();
});

test('at 200 publishes a second, at least 95 % of the samples say that the replicas agree, as proven', async (t) => {
  await screen.untilVerdict('equal', 'All replicas agree');
  await using load = steadyPublishes(nodeApis(cluster), 200);
  await until('the nodes have warmed up', () => load.published > 1_000, 120_000);
  await screen.untilVerdict('equal', 'All replicas agree');
  const headlines = await screen.page.evaluate<string[]>(`new Promise((resolve) => {
    const seen = [];
    const timer = setInterval(() => {
      if (seen.push(document.querySelector('main h1').textContent) < 100) return;
      clearInterval(timer);
      resolve(seen);
    }, 150);
  })`);
  const others = headlines.filter((text) => !/^All replicas agree, up to \d\.\d\ss ago$/.test(text));
  t.diagnostic(
    `${load.perSecond()} publishes a second; headlines: ${headlines.toSorted().filter((_, i) => i % 33 === 0)}`,
  );
  assert.ok(others.length <= 5, others.join('\n'));
  await until(
    'status proves it too',
    async () => {
      const { stdout } = await grapevine('status', '--data-dir', dataDir);
      return /^in step: all 3 replicas agree, up to \d\.\d s ago\n/.test(stdout);
    },
    60_000,
  );

  await screen.page.route('**/web/graphql', async (route) => {
    if (!route.request().postData()?.includes('consistencyProof')) return route.fallback();
    const json = await (await route.fetch()).json();
    if (json.data) json.data.proof0.root = 'f'.repeat(64);
    return route.fulfill({ json });
  });
  await screen.untilVerdict('damaged', 'A statement does not verify');
  await screen.page.getByText(/A consistency proof of node-\d does not lead/).waitFor();
  await screen.page.unrouteAll({ behavior: 'ignoreErrors' });
});

test('a frozen BFF is in the headline, with links to its reason and its runbook', async () => {
  const { pid } = await cluster.process('bff-mobile');
  await pauseProcess(pid);
  try {
    await screen.untilVerdict('trouble', 'of mobile is unavailable');
    const problem = screen.page.locator('.problems li', { hasText: 'of mobile is unavailable' });
    await problem.waitFor();
    await screen.picturesInBothSchemes('problems');
    const runbook = await problem.getByRole('link', { name: 'Runbook' }).getAttribute('href');
    await problem.getByRole('link', { name: 'Gateway' }).click();
    await screen.page.locator('tr', { hasText: 'mobile' }).getByText('it fails its health checks').waitFor();
    await screen.page.getByText('0 of 1 in use').first().waitFor();
    await screen.picturesInBothSchemes('gateway-unhealthy');
    await screen.go(runbook);
    await screen.page.locator('h2:target', { hasText: 'GrapevineUpstreamUnavailable' }).waitFor();
    await screen.pictures('runbooks');
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await screen.go('#/');
  await screen.untilVerdict('equal', 'All replicas agree');
});

test('the pages of queues say so when no node can deliver, however long the error takes', async () => {
  await screen.go('#/queues/labels');
  await screen.page.getByText('Delivered by').waitFor();
  const pids = await Promise.all(['node-1', 'node-2'].map(async (name) => (await cluster.process(name)).pid));
  for (const pid of pids) await pauseProcess(pid);
  try {
    const card = screen.page.getByRole('region', { name: 'labels' });
    await card.getByRole('alert').waitFor();
    assert.equal(await card.getByText('Delivered by').count(), 0, 'it does not show what was true before');
    await screen.go('#/queues');
    await screen.page.getByText('too few voters run').waitFor();
    await screen.picture('queues-without-majority');
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
  await screen.page.locator('tr', { hasText: 'labels' }).getByText('paused').waitFor();
  await screen.page.getByText('too few voters run').waitFor({ state: 'detached' });
});

test('more than a hundred groups are shown in pages', async () => {
  const client = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  for (let i = 100; i < 200; i++) await client.queue(`many/${i}`).define({});
  await screen.go('#/queues');
  await screen.page.getByRole('link', { name: 'many/198' }).waitFor();
  await screen.page.getByRole('button', { name: 'Next groups' }).click();
  await screen.page.getByRole('link', { name: 'many/199' }).waitFor();
  assert.equal(await screen.page.getByRole('link', { name: 'labels' }).count(), 0);
  await screen.picture('queues-second-page');
  await screen.page.getByRole('button', { name: 'Previous groups' }).click();
  await screen.page.getByRole('link', { name: 'labels' }).waitFor();
});

test('a hanging node is named, and the verdict is green again when it recovers', async () => {
  await screen.go('#/');
  await screen.untilVerdict('equal', 'All replicas agree');
  const { pid } = await cluster.process('node-1');
  await pauseProcess(pid);
  try {
    await screen.untilVerdict('unreachable', 'node-1 does not respond');
    await screen.picture('unreachable');
    for (const windowWidth of [360, 1_251, 1_280]) {
      await screen.page.setViewportSize({ width: windowWidth, height: 740 });
      const [content, width] = await screen.page.evaluate<[number, number]>(
        '(({ scrollWidth, clientWidth }) => [scrollWidth, clientWidth])(document.querySelector(".scroll"))',
      );
      assert.ok(content <= width, `the matrix of three nodes has ${content} px in ${width} px`);
    }
    await screen.page.setViewportSize({ width: 1_360, height: 900 });
    // Nothing is written now: this is what a crash would leave, and the backup that a fork is made of below.
    await snapshotFolder(join(dataDir, 'node-1'), join(dataDir, 'backup'));
    const web = new WebClient(cluster.gateway, cluster.tokens.web);
    await web.publish({ topic: 'console', body: 'while one was away', idempotencyKey: 'away' });
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await screen.untilVerdict('equal', 'All replicas agree');
});

test('the page says that the connection is lost, and resumes when the BFF is back', async () => {
  const { pid } = await cluster.process('bff-web');
  process.kill(pid, 'SIGKILL');
  await screen.page.locator('.connection[data-connection="lost"]').waitFor();
  await screen.page.locator('.connection[data-connection="live"]').waitFor();
  await screen.untilVerdict('equal', 'All replicas agree');
  assert.deepEqual(screen.complaints, []);
});

test('a fork is red, leads to the first entry that differs and both signatures, and ends when the operator says how', async () => {
  const oldOrigin = (await first().root()).origin;
  await publish('three');
  const other = await restoreAndWriteAlone('another three');
  await untilRootsEqual(nodeApis(cluster));
  await cluster.stop();
  await rm(join(dataDir, 'node-1'), { recursive: true });
  await rename(other, join(dataDir, 'node-1'));
  cluster = await start();
  await until('node-1 continues under another origin', async () => (await first().root()).origin !== oldOrigin, 60_000);
  screen = await ConsolePage.open(browser, cluster);
  await screen.untilVerdict('forked', 'Replicas have different histories');
  await screen.picture('forked');

  await screen.page.locator('.matrix .state[data-tone="forked"]').first().click();
  await screen.page.locator('.walk li[data-tone="forked"]', { hasText: 'Checked in this browser' }).waitFor();
  assert.equal(await screen.page.locator('.side').count(), 2);
  await screen.picture('fork');
  await screen.page.getByRole('button', { name: 'Keep this history, set that of node-1 aside…' }).click();
  const dialog = screen.page.getByRole('dialog', { name: 'Keep the history of node-2?' });
  await dialog.getByText('That of node-2 would replace').waitFor();
  await screen.picture('repair');
  await dialog.getByRole('button', { name: 'Set the history of node-1 aside' }).click();
  await dialog.getByText('node-1 has the history of node-2 now.').waitFor();
  // With the keyboard: the focus must not be lost with the button that was pressed.
  await dialog.locator('button:focus', { hasText: 'Close' }).waitFor();
  await screen.page.keyboard.press('Enter');
  await screen.go('#/');
  await screen.untilVerdict('equal', 'All replicas agree');
  await screen.picture('repaired');
  assert.deepEqual(screen.complaints, []);
});
