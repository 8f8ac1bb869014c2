import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';

/** Only the real root can run containers of other users, in cgroups. */
const userFlags = { 'mapped root': ['--user', '--map-root-user'], 'real root': [] };

/**
 * Starts the program in `file` again, with `--in-namespace`, in namespaces of its own, in which it may create networks.
 * As the mapped root, it need not be started by root. All processes in them end with it. The shell is their init
 * process, because Node would leave ended processes behind.
 *
 * Linux divides CPU time among sessions, and every service has its own. So the program gets one too: in a session
 * with all other tests, its client would get so little time that its connections time out.
 */
export async function inNamespace(file: string, user: keyof typeof userFlags = 'mapped root'): Promise<number> {
  const namespaces = [
    ...userFlags[user],
    '--net',
    '--uts',
    '--mount',
    '--pid',
    '--fork',
    '--kill-child',
    '--mount-proc',
  ];
  const program = [process.execPath, file, '--in-namespace', ...process.argv.slice(2)];
  const init = ['sh', '-c', 'setsid --wait "$@"; exit $?', 'sh'];
  const child = spawn('unshare', [...namespaces, ...init, ...program], { stdio: 'inherit' });
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => child.kill('SIGKILL'));
  const [code] = await once(child, 'exit');
  return code ?? 1;
}
