/** Starts a temporary Grapevine, the worker and Next.js. Ctrl-C stops them, and deletes the data. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startGrapevine } from 'grapevine/testing';

const port = process.env.PORT ?? '3000';
const config = { gateway: { cors: { origins: [`http://localhost:${port}`] } } };
await using server = await startGrapevine({ config, nodes: 3 });

// In production, give the application a key of its own.
const key = await readFile(join(server.dataDir, 'secrets/token-key.json'), 'utf8');
const env = { ...process.env, BOARD_GATEWAY: server.url, BOARD_KEY: key };
const next = fileURLToPath(import.meta.resolve('next/dist/bin/next'));
const children = [['server/worker.ts'], [next, 'dev', '--hostname', 'localhost', '--port', port]].map((args) =>
  spawn(process.execPath, args, { env, stdio: 'inherit' }),
);
const ended = children.map((child) => once(child, 'exit'));
await Promise.race([...ended, once(process, 'SIGINT'), once(process, 'SIGTERM')]);
for (const child of children) child.kill();
await Promise.all(ended);
