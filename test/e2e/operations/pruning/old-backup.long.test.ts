/** A node returns with data from before erasures of which the other nodes have pruned every trace. */
import assert from 'node:assert/strict';
import { cp, glob, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { S3Server } from '../../../fixtures/servers/s3-server.ts';
import { snapshotFolder } from '../../../fixtures/snapshot-folder.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { NodeFamily } from '../../node-process.ts';
import { archiveEnvironment } from '../archive/archive-environment.ts';

const deadlineMs = 120_000;
const prefix = 'old-backup/';

/** Pruning waits for two passes over the archive. No option shortens their pause of 15 minutes, so this module does. */
const quickArchivePasses = `
import { registerHooks } from 'node:module';
registerHooks({
  load(url, context, nextLoad) {
    const loaded = nextLoad(url, context);
    const [before, after] = new TextDecoder().decode(Buffer.from(loaded.source ?? '')).split('= usualExpiryPauseMs');
    return after === undefined ? loaded : { ...loaded, source: before + '= 900' + after };
  },
});
`;

function archiveIn({ endpoint }) {
  return {
    ...archiveEnvironment({ s3: { endpoint, bucket: 'test', prefix }, removeAfterSeconds: 1 }),
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(quickArchivePasses)}`,
  };
}

const blockOf = (word) => Array.from({ length: 256 }, (_, i) => `${word} ${i} `.padEnd(200, '.'));
const metric = async ({ api }, start) => [...(await api.metrics())].find(([name]) => name.startsWith(start))[1];

async function publish({ api }, bodies, acks = 3) {
  const { results } = await api.publish({ messages: bodies.map((body) => ({ topic: 'notes', body })), acks });
  return results.map(({ id }) => id);
}

async function untilCompared(nodes) {
  const apis = nodes.map(({ api }) => api);
  await untilRootsEqual(apis, deadlineMs);
  for (const node of nodes) {
    const hasCompared = async () => (await metric(node, 'grapevine_comparing_messages')) === 0;
    await until(`${node.api.name} has compared its messages`, hasCompared, deadlineMs);
  }
}

async function setAsideIn(directory) {
  const files = glob(join(directory, 'set-aside/erased-elsewhere-*.jsonl'));
  return (await Array.fromAsync(files, (file) => readFile(file, 'utf8'))).join('');
}

for (const hasArchive of [false, true]) {
  test(`a node returns with data older than pruning, ${hasArchive ? 'with' : 'without'} an archive`, async (t) => {
    await using s3 = hasArchive ? await S3Server.start('minio') : undefined;
    await using directory = await temporaryFolder();
    const environment = { GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '1', ...(s3 && archiveIn(s3)) };
    await using family = await NodeFamily.create({
      dataDir: directory.path,
      basePort: await freeBasePort(3),
      environment,
    });
    const nodes = await Promise.all([1, 2, 3].map((number) => family.start(number)));

    // One secret shares its segment with a kept message. The others end the third node's log, and become a pruned
    // range.
    const kept = ['kept beside a secret', ...blockOf('kept')];
    const erased = (await publish(nodes[0], [kept[0], 'secret'])).slice(1);
    await publish(nodes[2], blockOf('kept'));
    erased.push(...(await publish(nodes[2], blockOf('secret'))));
    if (hasArchive) {
      const areArchived = async () => (await metric(nodes[2], 'grapevine_archive_removed_bytes')) > 256 * 200;
      await until('the bodies of both blocks have left the disk', areArchived, deadlineMs);
    }
    await nodes[2].end('SIGTERM');
    await cp(family.folder(3), join(directory.path, 'backup'), { recursive: true });
    await snapshotFolder(family.folder(3), join(directory.path, 'snapshot'));
    nodes[2] = await family.start(3);

    erased.push(...(await publish(nodes[2], blockOf('later secret'))));
    await untilCompared(nodes);
    let erasures = 0;
    for (const rest = [...erased]; rest.length > 0; erasures++) await nodes[1].api.erase(rest.splice(0, 100));
    for (const node of nodes.slice(0, 2)) {
      const hasPruned = async () => (await metric(node, 'grapevine_pruned_entries_total')) === 2 * 256 + erasures;
      await until(`${node.api.name} has pruned two blocks and the records of their erasure`, hasPruned, deadlineMs);
    }

    /** Starts the third node from a copy, and lets it accept a message before the others start. */
    async function restore(copy, body) {
      await Promise.all(nodes.map((node) => node.end('SIGKILL')));
      await rm(family.folder(3), { recursive: true });
      await cp(join(directory.path, copy), family.folder(3), { recursive: true });
      nodes[2] = await family.start(3);
      assert.equal((await nodes[2].api.messages([erased[0]]))[0].body, 'secret');
      await publish(nodes[2], [body], 1);
      [nodes[0], nodes[1]] = await Promise.all([family.start(1), family.start(2)]);
    }

    async function expectOnlyKept() {
      await untilCompared(nodes);
      for (const { api } of nodes) {
        const bodies = (await api.topic('notes')).map(({ body }) => body);
        assert.deepEqual(bodies.toSorted(), kept.toSorted(), api.name);
        assert.deepEqual((await api.messages(erased)).filter(Boolean), [], api.name);
      }
      if (hasArchive) assert.deepEqual(await s3.objectsWith(prefix, 'secret'), []);
    }

    await t.test('after a backup, all nodes get what only it has', async () => {
      await restore('backup', 'in a new log');
      kept.push('in a new log');
      await expectOnlyKept();
    });

    await t.test('after a snapshot, it forks its log inside the pruned range, and sets that branch aside', async () => {
      await restore('snapshot', 'in a hidden branch');
      await until('the node has ended to take a new origin', () => nodes[2].hasEnded, deadlineMs);
      nodes[2] = await family.start(3);
      await expectOnlyKept();
      assert.match(await setAsideIn(family.folder(3)), /in a hidden branch/);
    });
  });
}
