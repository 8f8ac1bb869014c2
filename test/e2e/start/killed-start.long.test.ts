import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { isAlive } from '../../fixtures/is-alive.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { Cluster, startCluster, stopCluster } from '../cluster.ts';

/** What `up` has started so far, before `cluster.json` says it. */
async function startedPids(dataDir: string): Promise<number[]> {
  const lines = (await readFile(`${dataDir}/up.pids`, 'utf8')).trim().split('\n');
  return lines.map((line) => Number.parseInt(line, 10));
}

test('after SIGKILL of the supervisor during its start, the next start works at once', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const basePort = await freeBasePort(3);
  const killed = resources.adopt(new Cluster({ dataDir, basePort, nodes: 2 }), stopCluster);
  const orphans = await until('all processes are started', async () => {
    const pids = await startedPids(dataDir);
    // Two nodes, three BFFs and the gateway.
    return pids.length === 6 && pids;
  });
  killed.signalSupervisor('SIGKILL');
  assert.equal(await killed.ended, 'SIGKILL');
  resources.adopt(await startCluster({ dataDir, basePort, nodes: 2 }), stopCluster);
  assert.deepEqual(orphans.filter(isAlive), []);
});
