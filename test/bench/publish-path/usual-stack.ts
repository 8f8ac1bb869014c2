import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { benchKey } from '../proxies/bearers.ts';
import { startNode } from '../proxies/contenders.ts';
import type { Stack } from './stack.ts';

export const usualStack = 'express and Redis Streams';

/**
 * Starts the stack that teams usually build for this task: an express gateway and an express BFF in front of Redis
 * Streams, with one primary and two replicas that sync every write.
 */
export async function startUsualStack(directory: string): Promise<Stack> {
  const primary = await startRedis(join(directory, 'redis-1'));
  const replicas = [
    await startRedis(join(directory, 'redis-2'), primary.port),
    await startRedis(join(directory, 'redis-3'), primary.port),
  ];
  const bff = await startNode(
    'express BFF',
    new URL('./usual-bff.ts', import.meta.url),
    [`${primary.port}`],
    join(directory, 'usual-bff.log'),
    {},
  );
  const gateway = await startNode(
    'express gateway',
    new URL('./usual-gateway.ts', import.meta.url),
    [`http://127.0.0.1:${bff.port}`, benchKey.secret.toString('base64url')],
    join(directory, 'usual-gateway.log'),
    {},
  );
  const servers = [primary, ...replicas];
  return {
    name: usualStack,
    port: gateway.port,
    tokenKey: benchKey,
    copyFolder: join(directory, 'redis-1'),
    processes: [
      ...[gateway, bff].map(({ name, child }) => ({ name, pid: child.pid ?? 0 })),
      ...servers.map(({ child }, i) => ({ name: `redis-${i + 1}`, pid: child.pid ?? 0 })),
    ],
    close: async () => {
      for (const { child } of [gateway, bff]) child.kill();
      await Promise.all(
        servers.map(async ({ child }) => {
          const ended = once(child, 'exit');
          child.kill();
          await ended;
        }),
      );
    },
  };
}

interface RedisServer {
  readonly port: number;
  readonly child: ChildProcess;
}

async function startRedis(directory: string, primaryPort?: number): Promise<RedisServer> {
  mkdirSync(directory);
  const port = await freePort();
  const options = {
    port: `${port}`,
    bind: '127.0.0.1',
    dir: directory,
    save: '',
    appendonly: 'yes',
    appendfsync: 'always',
    ...(primaryPort === undefined ? {} : { replicaof: `127.0.0.1 ${primaryPort}` }),
  };
  const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]);
  const child = spawn('redis-server', args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'exit').then(() => Promise.reject(new Error('redis-server ended immediately.')));
  await Promise.race([
    printed(child, primaryPort === undefined ? 'Ready to accept connections' : 'sync: Finished with success'),
    ended,
  ]);
  return { port, child };
}

/** Resolves once the process has printed `text`. */
async function printed({ stdout }: ChildProcess, text: string): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let output = '';
  stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    output = (output + chunk).slice(-10_000);
    if (output.includes(text)) resolve();
  });
  await promise;
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  server.close();
  await once(server, 'close');
  if (typeof address === 'string' || address === null) throw new Error('Expected a TCP port.');
  return address.port;
}
