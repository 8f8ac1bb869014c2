/** `grapevine/apollo` in Chromium, behind a connection that is cut. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { rolldown } from 'rolldown';
import { Relay } from '../../../fixtures/relay.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { MobileClient } from '../../clients.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { startBrowser } from '../../operations/console/browser.ts';

test('subscribeToMore shows each message once across ten cut connections', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, single: true }), stopCluster);
  const relay = resources.use(await Relay.start(cluster.gateway));
  const build = resources.use(
    await rolldown({ input: join(import.meta.dirname, './apollo-page.ts'), platform: 'browser' }),
  );
  const [{ code }] = (await build.generate({ format: 'iife' })).output;
  const browser = resources.adopt(await startBrowser(), (one) => one.close());
  const page = await (await browser.newContext({ bypassCSP: true })).newPage();
  const mobile = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  const published = [];
  const publish = async (body) => {
    published.push(body);
    await mobile.publish({ topic: 'rooms/lobby', body });
  };
  const shown = async () => (await page.title()).split(',');
  const showsLast = () =>
    until('the last message shows', async () => (await shown()).includes(published.at(-1)), 90_000);

  await publish('history');
  // Any document of the gateway's origin will do.
  await page.goto(`http://${relay.address}/no-such-page#${cluster.tokens.web}`);
  await page.evaluate(code);
  await showsLast();
  for (let cut = 0; cut < 10; cut++) {
    // The event is lost on its way, so each cut hits an open subscription.
    relay.inject({ kind: 'cut', to: 'client', match: /messageAdded/ });
    await publish(`lost-${cut}`);
    await until('the cut', () => !relay.isPending, 90_000);
    await publish(`meanwhile-${cut}`);
    await showsLast();
  }
  assert.deepEqual(await shown(), published);
});
