import { join } from 'node:path';
import { root } from '../../../tools/runner/test-files.ts';
import { startDefaultCluster } from '../publish-path/default-cluster.ts';
import type { JobSystem } from './loads.ts';

type Library = typeof import('../../../client/src/connect.ts');

/** The cluster and the client library of a checkout. */
export async function grapevineSystem(dataDir: string, queue: string, checkout = root): Promise<JobSystem> {
  const { connect }: Library = await import(join(checkout, 'bin/package/client-for-node.ts'));
  const cluster = await startDefaultCluster('grapevine', dataDir, checkout);
  const grapevine = connect({ url: cluster.gateway, token: cluster.operatorToken });
  return {
    pids: cluster.processes.map(({ pid }) => pid),
    publish: (job) => grapevine.publish(queue, job),
    work: (concurrency, handle, signal) => grapevine.queue(queue).work(handle, { concurrency, signal }),
    close: () => {
      grapevine.close();
      return cluster.close();
    },
  };
}
