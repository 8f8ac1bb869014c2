/** The explorer of the REST API in a real browser, through the gateway. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { request } from '../clients.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { startBrowser } from '../operations/console/browser.ts';

test('it shows each operation once in its group, sends a request with a token, and needs no other host', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const { gateway, tokens } = resources.adopt(await startCluster({ dataDir, nodes: 1, single: true }), stopCluster);
  const browser = resources.adopt(await startBrowser(), (one) => one.close());
  const page = await browser.newPage({ viewport: { width: 1_360, height: 900 } });
  page.setDefaultTimeout(120_000);
  const picture = (name) => page.screenshot({ path: join(root, `test/output/explorer/${name}.png`) });
  const [origins, errors] = [new Set(), []];
  page.on('request', (one) => origins.add(new URL(one.url()).origin));
  // Violations of the Content-Security-Policy appear here.
  page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));
  page.on('pageerror', (error) => errors.push(error.message));
  await page.goto(`${gateway}/mobile/v1/docs`);

  const { body: document } = await request(`${gateway}/mobile/v1/openapi.json`, {});
  const operations = Object.values(document.paths)
    .flatMap(Object.values)
    .filter(({ operationId }) => !operationId.endsWith('ByQuery'));
  const heads = page.locator('.endpoint-head');
  await heads.first().waitFor();
  await picture('wide');
  assert.equal(await heads.count(), operations.length);
  assert.equal(await page.locator('.section-tag').count(), document.tags.length);

  assert.match(await page.locator('#auth').textContent(), /HTTP Bearer token/);
  await page.locator('#auth input').first().fill(tokens.web);
  await page.locator('#auth').getByRole('button', { name: /^set/i }).first().click();
  const publish = page.locator('.m-endpoint.post', { hasText: '/topics/{topic}/messages' }).first();
  await publish.locator('.endpoint-head').click();
  await publish.locator('input[data-pname=topic]').fill('rooms/lobby');
  const responded = page.waitForResponse(/lobby/);
  await publish.getByRole('button', { name: /^(try|send)/i }).click();
  const response = await responded;
  assert.equal(response.status(), 201, `${response.url()} ${await response.text()}`);
  await publish
    .getByText((await response.json()).id)
    .first()
    .scrollIntoViewIfNeeded();
  await picture('response');
  await page.setViewportSize({ width: 390, height: 800 });
  await publish.locator('input[data-pname=topic]').scrollIntoViewIfNeeded();
  await picture('narrow');
  assert.deepEqual([[...origins], errors], [[gateway], []]);
});
