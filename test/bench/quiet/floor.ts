import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import { childServer } from '../live/live-server.ts';
import { startNode } from '../proxies/contenders.ts';
import type { DefaultCluster } from '../publish-path/default-cluster.ts';
import type { StackProcess } from '../publish-path/stack.ts';

/** Processes that accept REST publishes. */
export type Servers = Pick<DefaultCluster, 'name' | 'gateway' | 'token' | 'processes'>;

export const floor = 'the least that five Node processes must do';
const program = new URL('./floor-process.ts', import.meta.url);

/**
 * Starts the floor of a publish: two HTTP hops, one signature, three flushes, two verifications and four encrypted
 * datagrams. It has no tokens, limits or indexes, and handles no failures. It stops with `resources`.
 */
export async function startFloor(directory: string, resources: AsyncDisposableStack): Promise<Servers> {
  const KEY = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const processes: StackProcess[] = [];
  const start = async (role: string, ...nextPorts: readonly number[]): Promise<number> => {
    const file = join(directory, `floor-${processes.length}`);
    const { port, child } = await startNode(role, program, [role, file, ...nextPorts.map(String)], `${file}.log`, {
      KEY,
    });
    for (const pid of resources.use(childServer(child)).pids) processes.push({ name: role, pid });
    return port;
  };
  const origin = await start('origin', await start('replica'), await start('replica'));
  const gateway = await start('gateway', await start('bff', origin));
  return { name: floor, gateway: `http://127.0.0.1:${gateway}`, token: 'unchecked', processes };
}
