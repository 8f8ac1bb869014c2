/** A node whose own messages fill its disk, a tmpfs in a mount namespace of its own. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { NodeFamily } from '../../node-process.ts';

const script = 'mkdir -p "$1" && mount -t tmpfs -o size=48m none "$1" && shift && exec "$@"';

const retention = [
  { topics: 'old', maxAgeSeconds: 20 },
  { topics: 'replaced', keep: 'newest-per-key', maxAgeSeconds: 1 },
];

async function startNode(resources, settings = {}) {
  const directory = resources.use(await temporaryFolder());
  const nodes = await NodeFamily.create({
    dataDir: directory.path,
    basePort: await freeBasePort(1),
    wrapper: (path) => ['unshare', '--map-root-user', '--mount', 'sh', '-c', script, 'sh', path],
    environment: { GRAPEVINE_NODE__RETENTION: JSON.stringify(retention) },
  });
  const { api } = await resources.use(nodes).start(1, settings);
  const publish = async (topic, bytes = 200_000, key = undefined) => {
    const body = randomBytes(bytes / 2).toString('hex');
    const { results } = await api.publish({ messages: [{ topic, key, body }] });
    return results[0].id;
  };
  const untilLeft = (topic, count) =>
    until(`${topic} has ${count} messages`, async () => (await api.topic(topic)).length === count, 120_000);
  return { api, publish, untilLeft };
}

describe('a full disk', { concurrency: true }, () => {
  test('refuses messages, takes erasures, and accepts messages when others have expired', async () => {
    await using resources = new AsyncDisposableStack();
    const { api, publish, untilLeft } = await startNode(resources);
    const id = await publish('kept');
    await assert.rejects(async () => {
      for (let i = 0; i < 1_000; i++) await publish('old');
    }, /DISK_FULL/);
    await api.erase([id]);
    await untilLeft('old', 0);
    await until('there is room', () => publish('kept').catch(() => undefined));
  });

  test('whose free pages are too scattered for large messages reports no room, and takes erasures', async () => {
    await using resources = new AsyncDisposableStack();
    // A write fails only while the scattered pages exceed the reserve (8 MiB) and a quarter of the file (10 MiB).
    // These keys leave at least 16 MiB, even after the flood has reused some of their pages.
    const { api, publish, untilLeft } = await startNode(resources, { GRAPEVINE_NODE__RESERVE_BYTES: `${8 * 2 ** 20}` });
    const keys = Array.from({ length: 180 }, (_, i) => `key-${i}`);
    for (const key of keys) {
      await publish('replaced', 130_000, key);
      await publish('kept', 10_000);
    }
    // Newer messages free the pages now, and no earlier. On a busy machine, an age would free pages that the loop above
    // fills again, and the wipe after an erasure would occupy the free pages during the flood.
    await api.publish({ messages: keys.map((key) => ({ topic: 'replaced', key, body: 'newer' })) });
    await untilLeft('replaced', keys.length);
    const ids = [];
    const flood = async () => {
      for (let i = 0; i < 1_000; i++) ids.push(await publish('kept'));
    };
    const refusals = new Set();
    const isFull = async () => {
      await flood().catch((error) => refusals.add(/[A-Z]+_[A-Z]+/.exec(error.message)?.[0]));
      const metrics = [...(await api.metrics())];
      const [, room] = metrics.find(([name]) => name.startsWith('grapevine_disk_room_bytes'));
      return refusals.has('DISK_FULL') && room === 0;
    };
    await until('the node refuses a message and reports no room', isFull, 120_000);
    // The first is that of the write which did not fit.
    assert.deepEqual([...refusals], ['OUTCOME_UNKNOWN', 'DISK_FULL']);
    await until('they are erased', () => api.erase(ids.slice(0, 100)).then(() => true));
    await until('there is room', () => publish('kept'));
  });
});
