import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The network of the machines; this process is its first one. */
const network = '10.77.0';

/**
 * Creates a network namespace for each name, connected by a bridge in the namespace of this process, which must be one
 * of its own: nothing outside can be reached. The names resolve to the machines' addresses.
 */
export async function createMachines(directory: string, names: readonly string[]): Promise<void> {
  ip('link', 'set', 'lo', 'up');
  ip('link', 'add', 'bridge', 'type', 'bridge');
  ip('addr', 'add', `${network}.1/24`, 'dev', 'bridge');
  ip('link', 'set', 'bridge', 'up');
  const addresses = names.map((name, i) => ({ name, address: `${network}.${i + 2}` }));
  for (const [i, { name, address }] of addresses.entries()) {
    const child = spawn('unshare', ['--net', 'sh', '-c', 'echo && exec sleep infinity'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    await once(child.stdout, 'data');
    const pid = `${child.pid}`;
    ip('link', 'add', `port-${i}`, 'master', 'bridge', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', pid);
    ip('link', 'set', `port-${i}`, 'up');
    const setUp = `ip link set lo up && ip addr add ${address}/24 dev eth0 && ip link set eth0 up`;
    execFileSync('nsenter', [`--net=/proc/${pid}/ns/net`, 'sh', '-c', setUp]);
    mkdirSync(join(directory, name));
    writeFileSync(join(directory, name, 'pid'), pid);
  }
  const hostsFile = join(directory, 'hosts');
  const lines = ['127.0.0.1 localhost', ...addresses.map(({ name, address }) => `${address} ${name}`)];
  writeFileSync(hostsFile, `${lines.join('\n')}\n`);
  execFileSync('mount', ['--bind', hostsFile, '/etc/hosts']);
}

function ip(...args: readonly string[]): void {
  execFileSync('ip', args);
}
