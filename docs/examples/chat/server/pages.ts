import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { build, type InlineConfig, preview } from 'vite';

/** Builds the pages into `folder`, and serves them to the gateway. Any server for static files would do. */
export async function servePages(directory: string): Promise<{ readonly url: string } & AsyncDisposable> {
  const config: InlineConfig = {
    root: join(import.meta.dirname, '../page'),
    logLevel: 'error',
    // React's development build explains mistakes, and its strict mode runs effects twice.
    define: { 'process.env.NODE_ENV': '"development"' },
    build: { outDir: join(directory, 'pages'), minify: false },
    preview: { host: '127.0.0.1', port: 0 },
  };
  await build(config);
  const server = await preview(config);
  const { port } = server.httpServer.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}`, [Symbol.asyncDispose]: () => server.close() };
}
