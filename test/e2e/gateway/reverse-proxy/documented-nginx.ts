import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from '../../../../tools/runner/test-files.ts';
import type { ProxyProcess } from '../../../bench/proxies/contenders.ts';
import { startNginx } from '../../../bench/proxies/nginx.ts';

/** Starts nginx with the configuration in docs/how-to/reverse-proxy.md, in front of `gateway`. */
export async function startDocumentedNginx(
  directory: string,
  { certFile, keyFile }: { readonly certFile: string; readonly keyFile: string },
  gateway: string,
): Promise<ProxyProcess> {
  const page = await readFile(join(root, 'docs/how-to/reverse-proxy.md'), 'utf8');
  const [, documented = ''] = /```nginx\n(.*?)```/s.exec(page) ?? [];
  return startNginx('nginx', directory, (port) => [
    documented
      .replace('443', `127.0.0.1:${port}`)
      .replace('/etc/ssl/grapevine.pem', certFile)
      .replace('/etc/ssl/grapevine.key', keyFile)
      .replaceAll('127.0.0.1:8080', new URL(gateway).host),
  ]);
}
