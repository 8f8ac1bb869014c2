/** Three voters whose disks are small, outlast their processes, and can be filled. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { endWithThisProcess } from '../../../fixtures/started-processes.ts';
import { names, startQueueNodes } from '../../jobs/queues/queue-nodes.ts';

/** The journal and the reserve leave 19 MiB of it for messages. */
const diskBytes = 40 * 2 ** 20;

export type SmallCluster = Awaited<ReturnType<typeof startSmallCluster>>;

/** `client` is like that of a BFF, and `caller` an operator. */
export async function startSmallCluster(resources: AsyncDisposableStack, settings: Readonly<Record<string, string>>) {
  const enter = await mountNamespace(resources);
  const wrapper = (directory: string): [string, ...string[]] => {
    const mount = `mkdir -p "$1" && { mountpoint -q "$1" || mount -t tmpfs -o size=${diskBytes} none "$1"; }`;
    execFileSync('nsenter', [...enter, 'sh', '-c', mount, 'sh', directory]);
    return ['nsenter', ...enter];
  };
  const environment = { GRAPEVINE_NODE__QUEUES__VOTERS: JSON.stringify(names), ...settings };
  const { family, nodes, client } = await startQueueNodes(resources, { wrapper, environment });
  const caller = { identity: { subject: 'operator', scopes } };
  return { family, nodes, client, caller };
}

/** Creates a mount namespace that lasts until `resources` are disposed. Returns the arguments of `nsenter` for it. */
async function mountNamespace(resources: AsyncDisposableStack): Promise<string[]> {
  const holder = spawn('unshare', ['--map-root-user', '--mount', 'cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
  endWithThisProcess(holder, 'SIGKILL');
  resources.defer(() => void holder.kill());
  holder.stdin.write('\n');
  await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
  assert.equal(holder.exitCode, null, 'unshare has failed');
  return ['--target', `${holder.pid}`, '--user', '--mount', '--preserve-credentials'];
}
