/** GraphiQL in a real browser, opened from the link that `npm start` prints. */
import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { root } from '../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { WebClient } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { startBrowser } from '../operations/console/browser.ts';

/** Two megabytes of editor to unpack and start, on a machine that is busy with other tests; in milliseconds. */
const showMs = 120_000;
const pictures = join(root, 'test/output/graphiql');

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let browser: Browser;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, single: true }), stopCluster);
  browser = resources.adopt(await startBrowser(), (one) => one.close());
  await mkdir(pictures, { recursive: true });
  const web = new WebClient(cluster.gateway, cluster.tokens.web);
  await web.publish({ topic: 'hello', body: 'for GraphiQL' });
});

async function open(hash: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1_360, height: 900 } });
  page.setDefaultTimeout(showMs);
  await page.goto(`${cluster.gateway}/web/graphql${hash}`);
  return page;
}

/** Runs the operation of that name, and waits until the response holds `text`. */
async function run(page: Page, operation: string, text: string): Promise<void> {
  await page.getByRole('button', { name: /Execute query/ }).click();
  await page.getByRole('menuitem', { name: operation }).click();
  await responseWith(page, text).waitFor();
}

function responseWith(page: Page, text: string): Locator {
  return page.locator('.graphiql-response', { hasText: text });
}

test('the link signs in: the schema is there, and operations run', async () => {
  const page = await open(`#token=${cluster.tokens.web}`);
  await run(page, 'Topics', '"name": "hello"');
  await page.screenshot({ path: join(pictures, 'signed-in.png') });
  assert.doesNotMatch(page.url(), /token/);
  assert.doesNotMatch(await page.locator('.graphiql-response').innerText(), /errors/);
  await page.getByRole('button', { name: /Execute query/ }).click();
  await page.getByRole('menuitem', { name: 'Follow' }).click();
  const web = new WebClient(cluster.gateway, cluster.tokens.web);
  await until('a message shows', async () => {
    await web.publish({ topic: 'hello', body: 'live in GraphiQL' });
    return responseWith(page, 'live in GraphiQL').isVisible();
  });
});

test('without a token the page asks for one, and again when it is no good', async () => {
  const page = await open('');
  const field = page.getByLabel('Token');
  await field.fill('nonsense');
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('alert').filter({ hasText: 'refused' }).waitFor();
  await page.screenshot({ path: join(pictures, 'sign-in.png') });
  await field.fill(cluster.tokens.web);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await run(page, 'Topics', '"name": "hello"');
  assert.equal(await page.getByLabel('Token').count(), 0);
});
