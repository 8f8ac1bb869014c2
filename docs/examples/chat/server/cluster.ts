import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

export interface Cluster extends AsyncDisposable {
  readonly url: string;
  readonly operatorToken: string;
  readonly ended: Promise<unknown>;
}

/** Runs `grapevine up --single`, and resolves when it is ready. */
export async function startCluster(port: number, directory: string, configFile: string): Promise<Cluster> {
  const grapevine = fileURLToPath(new URL('bin/grapevine.js', import.meta.resolve('grapevine/package.json')));
  const options = ['--base-port', `${port}`, '--data-dir', join(directory, 'data'), '--config', configFile];
  const child = spawn(process.execPath, [grapevine, 'up', '--single', '--json', ...options], {
    // The cluster stops when this process is killed.
    env: { ...process.env, GRAPEVINE_PARENT: `${process.pid}` },
    stdio: ['ignore', 'pipe', 'inherit'],
    // Ctrl-C does not reach it, so that the worker can finish its jobs first.
    detached: true,
  });
  const ended = once(child, 'exit');
  const stop = async (): Promise<void> => {
    child.kill();
    await ended;
  };
  for await (const line of createInterface(child.stdout)) {
    const { event, gateway, tokens } = JSON.parse(line);
    if (event === 'ready') return { url: gateway, operatorToken: tokens.operator, ended, [Symbol.asyncDispose]: stop };
  }
  throw new Error('The cluster did not start. If a port is in use, choose another: PORT=18080 npm run chat');
}
