/**
 * Loaded into every process of a cluster with `--import`. Each connection to its socket gets the calls of each
 * package's entry function since the previous one, as V8 counted them. The product is not changed for this.
 */
import { readFileSync, rmSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { isMainThread } from 'node:worker_threads';

/** The function through which each package does its job. Express's router is a package of its own. */
const entries = [
  { name: 'express', file: 'node_modules/router/index.js', functionName: 'handle' },
  { name: 'http-proxy-middleware', file: 'node_modules/http-proxy-middleware/', functionName: 'prepareProxyRequest' },
  { name: 'opossum', file: 'node_modules/opossum/lib/circuit.js', functionName: 'call' },
  { name: 'rate-limiter-flexible', file: 'node_modules/rate-limiter-flexible/', functionName: 'consume' },
  { name: 'graphql-yoga', file: 'node_modules/graphql-yoga/esm/server.js', functionName: 'getResultForParams' },
] as const;

/** In a bundle, this comment precedes the code of each source file. */
const sourceMark = '\n// ';

const bundles = new Map<string, string>();

function sourceAt(url: string, offset: number): string {
  const bundle = bundles.get(url) ?? readFileSync(fileURLToPath(url), 'utf8');
  bundles.set(url, bundle);
  const start = bundle.lastIndexOf(sourceMark, offset) + sourceMark.length;
  return bundle.slice(start, bundle.indexOf('\n', start));
}

async function takeCalls(session: Session): Promise<Record<string, number>> {
  const calls: Record<string, number> = {};
  for (const { url, functions } of (await session.post('Profiler.takePreciseCoverage')).result) {
    if (!url.startsWith('file:')) continue;
    for (const { functionName, ranges } of functions) {
      const [{ startOffset, count } = { startOffset: 0, count: 0 }] = ranges;
      const entry = entries.find(
        (one) => functionName.endsWith(one.functionName) && sourceAt(url, startOffset).includes(one.file),
      );
      if (entry !== undefined) calls[entry.name] = (calls[entry.name] ?? 0) + count;
    }
  }
  return calls;
}

const directory = process.env['CALL_COUNTER_FOLDER'];
if (isMainThread && directory !== undefined) {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  const path = join(directory, `${process.pid}.sock`);
  // A process that has replaced itself has the same id, and its first socket remains.
  rmSync(path, { force: true });
  createServer(async (socket) => socket.end(JSON.stringify(await takeCalls(session))))
    .listen(path)
    .unref();
}
