import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import type { ProxyProcess } from './contenders.ts';
import { startListener } from './listener.ts';

/**
 * Starts nginx with all its files in `folder`. `lines` are the content of its `http` block, `modules` the paths of
 * dynamic modules.
 */
export async function startNginx(
  name: string,
  directory: string,
  lines: (port: number) => readonly string[],
  { modules = [], connections = 1_024 }: { readonly modules?: readonly string[]; readonly connections?: number } = {},
): Promise<ProxyProcess> {
  const port = await lastingPort();
  const own = join(directory, `nginx-${port}`);
  mkdirSync(own);
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((use) => `${use}_temp_path ${use};`);
  const config = [
    ...modules.map((path) => `load_module ${path};`),
    // A single process without a master, so that its CPU time is the total.
    'daemon off; master_process off; pid nginx.pid; error_log stderr crit;',
    `events { worker_connections ${connections}; }`,
    'http { access_log off; keepalive_requests 1000000000;',
    ...temporary,
    ...lines(port),
    '}',
  ];
  writeFileSync(join(own, 'nginx.conf'), config.join('\n'));
  return { name, port, child: await startListener('nginx', ['-p', own, '-c', 'nginx.conf'], port) };
}
