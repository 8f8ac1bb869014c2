/** Starts our gateway and other Node programs for a benchmark, each as one process. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { noGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { z } from 'zod';
import { keyFiles } from './bearers.ts';

/** One process under load. */
export interface ProxyProcess {
  readonly name: string;
  readonly port: number;
  readonly child: ChildProcess;
}

const gatewayMain = new URL('../../../gateway/src/main.ts', import.meta.url);

const readySchema = z.object({ ports: z.object({ http: z.int() }) });

/**
 * Starts our gateway with all features. Requests are counted for rate limits, which are set too high to reject any. Its
 * log goes to a file.
 */
export function startGateway(
  upstream: string,
  directory: string,
  settings: Readonly<Record<string, string>> = {},
): Promise<ProxyProcess> {
  const rate = JSON.stringify({ perSecond: 10_000_000, burst: 10_000_000 });
  return startNode('grapevine gateway', gatewayMain, [], join(directory, 'gateway.log'), {
    // Without it, the gateway would start again and lose the channel on which it reports its port.
    NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} ${noGeneratedCode}`,
    ...keyFiles(directory),
    GRAPEVINE_GATEWAY__PORT: '0',
    GRAPEVINE_GATEWAY__ADMIN_PORT: '0',
    GRAPEVINE_GATEWAY__WORKERS: '1',
    GRAPEVINE_GATEWAY__UPSTREAMS__WEB: JSON.stringify([upstream]),
    GRAPEVINE_GATEWAY__UPSTREAMS__MOBILE: JSON.stringify([upstream]),
    GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: rate,
    GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: rate,
    ...settings,
  });
}

/** Starts a program that reports its port in a message, and waits for it. */
export async function startNode(
  name: string,
  program: URL,
  args: readonly string[],
  logFile: string,
  environment: Readonly<Record<string, string>>,
): Promise<ProxyProcess> {
  writeFileSync(logFile, '');
  const log = openSync(logFile, 'a');
  const child = spawn(process.execPath, [program.pathname, ...args], {
    // `NODE_OPTIONS` can load a profiler.
    env: { PATH: process.env['PATH'], NODE_OPTIONS: process.env['NODE_OPTIONS'], ...environment },
    stdio: ['ignore', log, 'inherit', 'ipc'],
  });
  const ended = once(child, 'exit').then(() => Promise.reject(new Error(`${name} ended before it was ready.`)));
  const [message] = await Promise.race([once(child, 'message'), ended]);
  return { name, port: readySchema.parse(message).ports.http, child };
}
