import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The machine is the first address in the network of its pods. */
export const network = { bridge: 'pods', machine: '10.77.0.1', pods: '10.77.0.0/24', services: '10.78.0.0/24' };

/** The kubelet insists on setting these below /proc/sys, and they apply to all namespaces. */
const kubeletSettings = [
  'kernel/panic',
  'kernel/panic_on_oops',
  'kernel/keys/root_maxkeys',
  'kernel/keys/root_maxbytes',
  'vm/overcommit_memory',
  'vm/panic_on_oom',
];

/** Makes a machine for Kubernetes of the namespaces of this process, which must be its own. It has no route out. */
export function prepareMachine(): void {
  run('hostname', 'machine');
  // Kubernetes and containerd keep their state here. In memory, it ends with the namespace.
  for (const directory of ['/run', '/var/lib', '/var/log']) run('mount', '-t', 'tmpfs', 'tmpfs', directory);
  protectKernelSettings();
  run('mount', '--make-rshared', '/');
  run('ip', 'link', 'set', 'lo', 'up');
  // Otherwise the bridge takes the hardware address of a pod, and changes it when pods come and go.
  run('ip', 'link', 'add', network.bridge, 'address', '02:00:00:00:00:01', 'type', 'bridge');
  run('ip', 'addr', 'add', `${network.machine}/24`, 'dev', network.bridge);
  run('ip', 'link', 'set', network.bridge, 'up');
  // A packet to a service needs a route before iptables can give it the address of a pod.
  run('ip', 'route', 'add', 'default', 'dev', network.bridge);
}

/** Only the settings of the network belong to the namespace. The kubelet gets plain files in place of the others. */
function protectKernelSettings(): void {
  for (const directory of ['/proc/sys/kernel', '/proc/sys/vm'])
    run('mount', '--bind', '-o', 'ro', directory, directory);
  for (const setting of kubeletSettings) {
    const standIn = join('/run', setting.replaceAll('/', '.'));
    writeFileSync(standIn, '0');
    run('mount', '--bind', standIn, join('/proc/sys', setting));
  }
}

function run(program: string, ...args: readonly string[]): void {
  execFileSync(program, args);
}
