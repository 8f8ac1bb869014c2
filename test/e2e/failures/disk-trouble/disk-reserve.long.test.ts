/** A node whose own messages fill its disk, a tmpfs in a mount namespace of its own. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, test } from 'node:test';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { NodeFamily } from '../../node-process.ts';

const script = 'mkdir -p "$1" && mount -t tmpfs -o size=48m none "$1" && shift && exec "$@"';

/** Messages of the topic `old` expire. */
async function startNode(resources) {
  const directory = resources.use(await temporaryFolder());
  const nodes = await NodeFamily.create({
    dataDir: directory.path,
    basePort: await freeBasePort(1),
    wrapper: (path) => ['unshare', '--map-root-user', '--mount', 'sh', '-c', script, 'sh', path],
    environment: { GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'old', maxAgeSeconds: 20 }]) },
  });
  const { api } = await resources.use(nodes).start(1);
  const publish = async (topic, bytes = 200_000) => {
    const { results } = await api.publish({ messages: [{ topic, body: randomBytes(bytes / 2).toString('hex') }] });
    return results[0].id;
  };
  const untilExpired = () => until('all have expired', async () => (await api.topic('old')).length === 0, 120_000);
  return { api, publish, untilExpired };
}

describe('a full disk', { concurrency: true }, () => {
  test('refuses messages, takes erasures, and accepts messages when others have expired', async () => {
    await using resources = new AsyncDisposableStack();
    const { api, publish, untilExpired } = await startNode(resources);
    const id = await publish('kept');
    await assert.rejects(async () => {
      for (let i = 0; i < 1_000; i++) await publish('old');
    }, /DISK_FULL/);
    await api.erase([id]);
    await untilExpired();
    await until('there is room', () => publish('kept').catch(() => undefined));
  });

  test('whose free pages are too scattered for large messages reports no room, and takes erasures', async () => {
    await using resources = new AsyncDisposableStack();
    const { api, publish } = await startNode(resources);
    const large = [];
    for (let i = 0; i < 150; i++) {
      large.push(await publish('kept', 130_000));
      await publish('kept', 10_000);
    }
    // With expiry instead of erasure, the reserve can refuse before any write fails, if the machine is busy.
    for (const id of large) await api.erase([id]);
    const ids = [];
    const flood = async () => {
      for (let i = 0; i < 1_000; i++) ids.push(await publish('kept'));
    };
    const refusals = new Set();
    await until('the node reports no room', async () => {
      await flood().catch((error) => refusals.add(/[A-Z]+_[A-Z]+/.exec(error.message)?.[0]));
      const metrics = [...(await api.metrics())];
      return metrics.find(([name]) => name.startsWith('grapevine_disk_room_bytes'))[1] === 0;
    });
    // The first is that of the write which did not fit.
    assert.deepEqual([...refusals], ['OUTCOME_UNKNOWN', 'DISK_FULL']);
    await until('they are erased', () => api.erase(ids.slice(0, 100)).then(() => true));
    await until('there is room', () => publish('kept'));
  });
});
