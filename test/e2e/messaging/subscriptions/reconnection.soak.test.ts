import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Audience } from '../../../../cli/src/load/activities/audience.ts';
import { bodyOf, Published } from '../../../../cli/src/load/checks/published.ts';
import { manySubscribers } from '../../../../cli/src/load/target/many-subscribers.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { userTokens } from '../../../fixtures/user-tokens.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

const subscribers = 10_000;
const topics = Array.from({ length: 100 }, (_, i) => `room/${i}`);
const publishEveryMs = 200;
const comeBackMs = 300_000;

test('10,000 clients come back after their BFF was killed and miss nothing, while publishes succeed', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  // Real clients have different addresses; all other limits have their defaults.
  const rate = JSON.stringify({ perSecond: 1_000_000, burst: 1_000_000 });
  const environment = { ...manySubscribers(subscribers), GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: rate };
  const cluster = resources.adopt(await startCluster({ dataDir, environment }), stopCluster);
  const published = new Published();
  const tokenOf = await userTokens(dataDir, 'room');
  const audience = resources.use(
    await Audience.gather({ url: cluster.gateway, subscribers, topics, tokenOf, published, keyPrefix: 'message-' }),
  );
  const allAreSubscribed = () =>
    until('all are subscribed', async () => (await subscriptionsOf(cluster)) === subscribers, comeBackMs);
  await allAreSubscribed();

  const failures: unknown[] = [];
  let attempts = 0;
  const publish = async (topic: string): Promise<void> => {
    const key = `message-${attempts++}`;
    const url = `${cluster.gateway}/mobile/v1/topics/${encodeURIComponent(topic)}/messages`;
    // The 10,000 clients run in this process too, so it can be slow to read a response.
    const options = { token: cluster.tokens.mobile, json: { body: bodyOf(key) }, responseTimeoutMs: comeBackMs };
    const { status, body } = await request(url, options);
    if (status === 201) published.acknowledge(topic, key, body.id);
    else failures.push({ status, body });
  };
  const outage = cluster.killAndAwait('bff-web').then(allAreSubscribed);
  for (let turn = 0; !(await Promise.race([outage, delay(publishEveryMs, false)])); turn++) {
    await publish(topics[turn % topics.length] ?? '');
  }
  for (const topic of topics) await publish(topic);

  assert.deepEqual(failures, []);
  const { passed, found } = await audience.check();
  assert.ok(passed, found);
  assert.deepEqual(await cluster.fatalLogLines(), []);
});

async function subscriptionsOf(cluster: Cluster): Promise<number> {
  const metrics = await (await fetch(`${(await cluster.process('bff-web')).http}/metrics`)).text();
  return Number(/^grapevine_web_socket_subscriptions\S* (\d+)$/m.exec(metrics)?.[1]);
}
