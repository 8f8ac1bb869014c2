import assert from 'node:assert/strict';
import { cp, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { snapshotFolder } from '../../fixtures/snapshot-folder.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { grapevine } from '../command.ts';
import { type NodeApi, nodeApis, untilRootsEqual } from '../node-api.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

/** Runs the nodes in one process, which starts faster, except the last time, when commands are tested too. */
async function withCluster<Result>(
  dataDir: string,
  { nodes, single = true }: { readonly nodes: number; readonly single?: boolean },
  use: (first: NodeApi, all: readonly NodeApi[], cluster: Cluster) => Promise<Result>,
): Promise<Result> {
  const cluster = resources.adopt(await startCluster({ dataDir, nodes, single }), stopCluster);
  // One that moves to a new origin may just be between two lives.
  const apis = await until('all nodes run', async () => {
    await cluster.ready();
    return cluster.nodes.length === nodes && nodeApis(cluster);
  });
  const [first] = apis;
  assert.ok(first !== undefined);
  const result = await use(first, apis, cluster);
  await cluster.stop();
  return result;
}

function publish(node: NodeApi, ...bodies: readonly string[]) {
  return node.publish({ messages: bodies.map((body) => ({ topic: 'fork', body })) });
}

test('a node that wrote alone after a restored backup reports its fork, continues under a new origin, and adopts the other history on request', async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const [directory, backup] = [join(dataDir, 'node-1'), join(dataDir, 'backup')];
  let secret = '';
  const oldOrigin = await withCluster(dataDir, { nodes: 2 }, async (first, all) => {
    await publish(first, 'one', 'two');
    const { results } = await all[1].publish({ messages: [{ topic: 'notes', body: 'private' }] });
    secret = results[0].id;
    await untilRootsEqual(all);
    return (await first.root()).origin;
  });
  await snapshotFolder(directory, backup);
  await withCluster(dataDir, { nodes: 2 }, async (first, all) => {
    await publish(first, 'three');
    await untilRootsEqual(all);
  });
  await rm(directory, { recursive: true });
  await cp(backup, directory, { recursive: true });
  await withCluster(dataDir, { nodes: 1 }, async (alone) => {
    await publish(alone, 'another three');
    await alone.erase([secret]);
  });
  await withCluster(dataDir, { nodes: 2, single: false }, async (first, all) => {
    const second = all[1] ?? assert.fail();
    await until('it has another origin', async () => (await first.root()).origin !== oldOrigin, 60_000);
    await until('it takes writes again', () => publish(first, 'four'), 60_000);
    const ofOldOrigin = async (node: NodeApi) => (await node.forks()).find(({ origin }) => origin === oldOrigin);
    for (const node of [first, second]) {
      const fork = await until(`${node.name} knows of the fork`, () => ofOldOrigin(node), 60_000);
      assert.deepEqual([fork.seq, fork.endedMs], [2, null]);
      assert.notEqual(fork.own.id, fork.other.id);
    }
    const bodies = (await first.topic('fork')).map(({ body }) => body);
    assert.ok(bodies.includes('another three'), 'what was acknowledged is still there');
    assert.ok((await readdir(directory)).includes(`retired-${oldOrigin}.key`));
    const status = await grapevine('status', '--data-dir', dataDir);
    assert.equal(status.ending, 1, status.stdout);
    assert.match(status.stdout, /^forked: /);
    const compared = await grapevine('compare', 'node-1', 'node-2', '--data-dir', dataDir);
    assert.match(compared.stdout, new RegExp(`${oldOrigin} differs from entry 2:`));

    const planned = await grapevine('repair', 'node-1', '--adopt', 'node-2', '--dry-run', '--data-dir', dataDir);
    assert.equal(planned.ending, 1, planned.stderr);
    assert.match(planned.stdout, /That of node-2 would replace this node’s own/);
    const adopted = await grapevine('repair', 'node-1', '--adopt', 'node-2', '--yes', '--data-dir', dataDir);
    assert.equal(adopted.ending, 0, adopted.stdout + adopted.stderr);
    assert.match(adopted.stdout, /the history of 1 log was replaced/);
    const [setAside] = await readdir(join(directory, 'set-aside'));
    assert.match(
      adopted.stdout,
      new RegExp(`had different entries 2 to 3; they are kept in its data directory, in set-aside/${setAside}`),
    );
    const kept = await readFile(join(directory, 'set-aside', setAside ?? '', 'messages.jsonl'), 'utf8');
    assert.partialDeepStrictEqual(JSON.parse(kept.split('\n')[0]), { seq: 2, body: 'another three' });
    assert.match(adopted.stdout, /stay in force \(revocations: 0, erasures: 1\)/);
    await untilRootsEqual(all);
    for (const node of all) {
      const shown = (await node.topic('fork')).map(({ body }) => body);
      assert.deepEqual(shown, ['one', 'two', 'three', 'four'], node.name);
      assert.equal((await node.raw(`/v1/messages/${secret}`)).status, 410, node.name);
    }
    const agreed = async () => {
      const { ending, stdout } = await grapevine('status', '--data-dir', dataDir);
      return ending === 0 && /^equal: /.test(stdout);
    };
    await until('both nodes say that there is no fork any more', agreed, 60_000);
    const nothingLeft = await grapevine('repair', 'node-1', '--adopt', 'node-2', '--yes', '--data-dir', dataDir);
    assert.match(nothingLeft.stdout, /no log is forked between it and node-2/);
  });
  for (const name of ['node-1', 'node-2']) {
    const checked = await grapevine('fsck', join(dataDir, name));
    assert.equal(checked.ending, 0, checked.stdout);
  }
});
