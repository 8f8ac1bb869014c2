/** Clients increase counters through the gateway while the nodes that decide are killed, frozen and cut off. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import process from 'node:process';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@grapevine/client/connect.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { ProxyNetwork } from '../../../../cli/src/load/target/proxy-network.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { withoutRateLimits } from '../../../bench/publish-path/default-cluster.ts';
import { pauseProcess } from '../../../fixtures/pause-process.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { MixedCluster } from '../../operations/previous-release/mixed-cluster.ts';

const clientCount = 20;
const increases = 2_000;
/** Different topics have different owners. */
const topics = ['counters/a', 'counters/b', 'counters/c', 'counters/d', 'counters/e'];
const key = 'total';
/** Long enough for another node to take over. */
const faultMs = 6_000;
const deadlineMs = 300_000;

test('no increase of a counter is lost or doubled, and no subscriber sees a loser', async (t) => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  const portOf = (number, protocol) => cluster.portOf(`node-${number}`, protocol);
  const ports = { udpPort: (number) => portOf(number, 'udp'), httpPort: (number) => portOf(number, 'tcp') };
  const network = resources.use(await ProxyNetwork.open({ nodes: 3, ...ports, random: new SeededRandom(1) }));
  const startNode = (number) =>
    cluster.run(`node-${number}`, root, {
      GRAPEVINE_NODE__ADVERTISE_HOST: ProxyNetwork.hostOf(number),
      GRAPEVINE_NODE__SEEDS: JSON.stringify(
        [1, 2].map((seed) => `${ProxyNetwork.hostOf(seed)}:${portOf(seed, 'udp')}`),
      ),
      GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'counters/*', keep: 'newest-per-key' }]),
      GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '2',
    });
  await Promise.all([1, 2, 3].map(startNode));
  await Promise.all(['bff-web', 'bff-mobile'].map((name) => cluster.run(name, root)));
  await cluster.run('gateway', root, withoutRateLimits);
  const token = await tokenOf(dataDir, 'shop', { scope: 'messages:read messages:write' });
  const newClient = () => resources.adopt(connect({ url: cluster.gateway, token }), (client) => client.close());

  const seen = [];
  const subscription = newClient().subscribe('counters/*');
  await subscription.ready;
  void (async () => {
    for await (const message of subscription) seen.push(message);
  })();

  const counters = new Counters(resources.adopt(new AbortController(), (over) => over.abort()).signal);
  const working = Promise.all(Array.from({ length: clientCount }, () => counters.work(newClient())));
  const faults = {
    async kill(number) {
      await cluster.kill(`node-${number}`);
      await delay(faultMs);
      await startNode(number);
    },
    async freeze(number) {
      await pauseProcess(cluster.pidOf(`node-${number}`));
      await delay(faultMs);
      process.kill(cluster.pidOf(`node-${number}`), 'SIGCONT');
    },
    async 'cut off'(number) {
      network.split([number]);
      await delay(faultMs);
      network.heal();
    },
  };
  const schedule = Object.entries(faults).flatMap((fault) => [1, 2, 3].map((number) => [...fault, number]));
  const share = increases / (schedule.length + 1);
  for (const [i, [name, fault, number]] of schedule.entries()) {
    counters.allowed += share;
    const isBusy = () => counters.successes.length >= i * share + clientCount;
    await Promise.race([working, until('the counters grow', isBusy, deadlineMs)]);
    t.diagnostic(`${name} node-${number} after ${counters.successes.length} increases`);
    await fault(number);
  }
  counters.allowed = increases;
  await working;

  const { successes, losers, unknown } = counters;
  t.diagnostic(`${losers.size} attempts were refused, and ${unknown} calls retried after the library gave up`);
  assert.equal(successes.length, increases);
  const winners = new Set(successes.map(({ attempt }) => attempt));
  for (const topic of topics) {
    const count = successes.filter((success) => success.topic === topic).length;
    for (const node of cluster.nodes) {
      const newest = async () => (await node.topic(topic)).at(-1);
      await until(
        `${node.name} shows ${count}`,
        async () => JSON.parse((await newest()).body).count === count,
        deadlineMs,
      );
      assert.equal((await newest()).headers['grapevine-version'], String(count));
    }
    const hasLast = () => seen.some((message) => message.topic === topic && message.body.count === count);
    await until('the subscriber has the last increase', hasLast, deadlineMs);
  }
  assert.deepEqual(
    seen.filter(({ body }) => !winners.has(body.attempt)),
    [],
  );
  t.diagnostic(`the subscriber got ${seen.length} messages`);
  const isErased = async () => (await cluster.nodes[0].raw(`/v1/messages/${successes[0].id}`)).status === 404;
  await until('the first increase is erased and pruned', isErased, deadlineMs);
  assert.deepEqual(
    cluster.errors.filter((line) => line.includes('"level":"fatal"')),
    [],
  );
});

class Counters {
  /** How many increases may have begun, so that the last fault still finds some. */
  allowed = 0;
  successes = [];
  losers = new Set();
  unknown = 0;
  #begun = 0;
  #signal;

  constructor(signal) {
    this.#signal = signal;
  }

  async work(client) {
    while (this.#begun < increases) {
      if (this.#begun < this.allowed) await this.#increase(client, topics[this.#begun++ % topics.length]);
      else await delay(20, undefined, { signal: this.#signal });
    }
  }

  /** Like `update`, but it never gives up, and so always learns the outcome. */
  async #increase(client, topic) {
    for (const signal = this.#signal; ; await delay(Math.random() * 50)) {
      const read = () => client.messages(topic, { last: 1, newestPerKey: true, filter: { key }, signal });
      const [old] = (await this.#persist(read)).messages;
      const attempt = randomUUID();
      const body = { count: (old?.body.count ?? 0) + 1, attempt };
      const options = { key, newest: old?.id ?? null, idempotencyKey: attempt, signal };
      try {
        const { id } = await this.#persist(() => client.publishIf(topic, body, options));
        this.successes.push({ topic, attempt, id });
        return;
      } catch (error) {
        if (error.code !== 'KEY_CHANGED') throw error;
        this.losers.add(attempt);
      }
    }
  }

  async #persist(call) {
    for (; ; this.unknown++) {
      try {
        return await call();
      } catch (error) {
        if (!error.retryable) throw error;
      }
    }
  }
}
