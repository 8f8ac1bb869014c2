/** The console shows who is being limited, at the gateway and at other BFFs than its own. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { startBrowser } from './browser.ts';
import { ConsolePage } from './console-page.ts';

test('the page Limits lists the principals that were refused', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = {
    GRAPEVINE_END_USERS__STORED_BYTES_PER_HOUR: '1024',
    GRAPEVINE_GATEWAY__RATE_LIMIT__END_USERS__MAX_STREAMS: '1',
  };
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, environment }), stopCluster);
  const scope = 'messages:read messages:post';
  const token = (await grapevine('token', '--subject', 'eve', '--scope', scope, '--data-dir', dataDir)).stdout.trim();
  const publish = () => request(`${cluster.gateway}/mobile/v1/topics/a/messages`, { token, json: { body: 'hello' } });
  await until('the share is used up', async () => (await publish()).status === 429);
  const stop = resources.adopt(new AbortController(), (one) => one.abort());
  const query = encodeURIComponent('subscription { messageAdded(topic: "a") { message { id } } }');
  const headers = { authorization: `Bearer ${token}`, accept: 'text/event-stream' };
  const follow = () => fetch(`${cluster.gateway}/web/graphql?query=${query}`, { headers, signal: stop.signal });
  assert.deepEqual([(await follow()).status, (await follow()).status], [200, 429]);

  const browser = resources.adopt(await startBrowser(), (one) => one.close());
  const screen = await ConsolePage.open(browser, cluster);
  await screen.page.getByRole('link', { name: 'Limits' }).click();
  for (const limit of ['endUsers.storedBytesPerHour', 'gateway.rateLimit.endUsers.maxStreams']) {
    await screen.page.getByRole('row').filter({ hasText: 'eve' }).filter({ hasText: limit }).waitFor();
  }
  await screen.pictures('limits');
  assert.deepEqual(screen.complaints, []);
});
