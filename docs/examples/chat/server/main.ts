/** Starts the whole application, and stops it on Ctrl-C. Every start begins with empty data. */
import { once } from 'node:events';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { connect } from 'grapevine/client';
import { superviseAssistant } from './assistant/supervisor.ts';
import { startCluster } from './cluster.ts';
import { writeConfig } from './config.ts';
import { servePages } from './pages.ts';
import { startProvider } from './provider.ts';
import { defineQueues, workOnOrders } from './worker.ts';

const stop = new AbortController();
const stopped = once(stop.signal, 'abort');
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stop.abort());

async function run(port: number): Promise<void> {
  const publicUrl = `http://localhost:${port}`;
  await using directory = await mkdtempDisposable(join(tmpdir(), 'grapevine-chat-'));
  await using pages = await servePages(directory.path);
  await using provider = await startProvider(publicUrl);
  const configFile = await writeConfig(directory.path, { publicUrl, pagesUrl: pages.url, provider });
  await using cluster = await startCluster(port, directory.path, configFile);

  // In production, give the workers and the provider tokens of their own, with only the scopes that they need.
  const backend = connect({ url: cluster.url, token: cluster.operatorToken });
  provider.refuse(async (principal) => (await backend.revocations({ id: principal })).total > 0);
  await defineQueues(backend);

  console.log(
    `The chat is at ${publicUrl}\nOpen it in a private window too, as a second user. Ctrl-C stops everything.`,
  );
  const workers = Promise.all([workOnOrders(backend), superviseAssistant(cluster, stop.signal)]);
  await Promise.race([stopped, cluster.ended, workers]).finally(() => {
    stop.abort();
    backend.close();
  });
  await workers;
}

await run(Number(process.env['PORT'] ?? 8080));
