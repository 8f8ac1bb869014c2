import { join } from 'node:path';
import { root } from '../../runner/test-files.ts';
import { startDefaultCluster } from '../publish-path/default-cluster.ts';
import type { JobSystem } from './loads.ts';

type Library = typeof import('../../../client/src/connect.ts');

/** The cluster and the client library of a checkout. */
export async function grapevineSystem(dataDir: string, single: boolean, checkout = root): Promise<JobSystem> {
  // Release 0.2.0 has one entry for all platforms.
  const entry = checkout === root ? 'bin/package/client-for-node.ts' : 'client/src/connect.ts';
  const { connect }: Library = await import(join(checkout, entry));
  const cluster = await startDefaultCluster('grapevine', dataDir, checkout, single);
  const grapevine = connect({ url: cluster.gateway, token: cluster.operatorToken });
  return {
    // With `--single`, all services have the same process.
    pids: [...new Set(cluster.processes.map(({ pid }) => pid))],
    publish: (queue, job) => grapevine.publish(queue, job),
    work: (queue, concurrency, handle, signal) => grapevine.queue(queue).work(handle, { concurrency, signal }),
    close: () => {
      grapevine.close();
      return cluster.close();
    },
  };
}
