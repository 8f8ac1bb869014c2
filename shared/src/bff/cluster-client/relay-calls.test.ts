import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { clientFor, startClient } from './cluster-client.fixture.ts';

const update = { source: 'test', copy: 1, seq: 0, added: [], removed: [], signals: [] };

test('all clients choose the same three relays, and replace one that is dead or of an earlier release', async () => {
  await using started = await startClient(5);
  const { cluster, client } = started;
  const chosen = await client.relays.choose();
  const other = clientFor(cluster.seeds.slice(-1));
  assert.deepEqual([chosen.length, await other.relays.choose().finally(() => other.stop())], [3, chosen]);

  const [outdated, dead, kept] = chosen.map((name) => cluster.nodes.find((node) => node.name === name));
  outdated.failure = new GrapevineError('NOT_FOUND', 'This API has no path /v1/relay.');
  await assert.rejects(client.relays.send(outdated.name, update), { code: 'UNAVAILABLE', message: /release without/ });
  outdated.failure = undefined;
  dead.state = 'dead';
  const rest = cluster.nodes.map(({ name }) => name).filter((name) => !chosen.includes(name));
  const expected = [kept.name, ...rest].sort().join();
  await until(async () => (await client.relays.choose()).toSorted().join() === expected);
  assert.equal(await client.relays.send(kept.name, update), true);
});
