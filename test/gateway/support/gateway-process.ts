import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { noGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { z } from 'zod';
import { checkoutProgram } from '../../../bin/package/checkout-programs.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { maxWaitVariable, patientWaitMs } from '../../fixtures/patient-wait.ts';
import { hmacKey } from './running-gateway.ts';

const main = checkoutProgram('gateway/src/main');

/** Key files of the processes that tests start. */
const directory = mkdtempSync(join(tmpdir(), 'grapevine-gateway-main-'));
process.once('exit', () => rmSync(directory, { recursive: true }));
const jwksFile = join(directory, 'jwks.json');
const edgeKeyFile = join(directory, 'edge.key');
const key = { kty: 'oct', alg: 'HS256', kid: 'hs', k: hmacKey.toString('base64url') };
writeFileSync(jwksFile, JSON.stringify({ keys: [key] }));
writeFileSync(edgeKeyFile, 'a passphrase of more than thirty-two characters');

/** Upstreams that a test does not name. The defaults may be those of another cluster on this machine. */
const nowhere = JSON.stringify([`http://127.0.0.1:${await lastingPort()}`]);

/**
 * For tests in which requests are in progress when the gateway stops: on a busy machine, the usual time may not be
 * enough.
 */
export const longDrain = { GRAPEVINE_GATEWAY__DRAIN_MS: '60000' };

const readySchema = z.object({ type: z.literal('ready'), ports: z.object({ http: z.int(), admin: z.int() }) });

export interface GatewayProcess {
  readonly child: ChildProcess;
  readonly output: () => string;
  readonly errors: () => string;
  readonly exit: Promise<{ code: unknown; signal: unknown }>;
}

/** Starts `main.ts` as a process with one worker, on free ports unless `environment` sets others. */
export function startProcess(environment: Record<string, string>, args: readonly string[] = []): GatewayProcess {
  const child = spawn(process.execPath, [noGeneratedCode, main, ...args], {
    env: {
      PATH: process.env['PATH'],
      // Halves the time that a start computes.
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      GRAPEVINE_GATEWAY__PORT: '0',
      GRAPEVINE_GATEWAY__ADMIN_PORT: '0',
      GRAPEVINE_GATEWAY__WORKERS: '1',
      [maxWaitVariable]: `${patientWaitMs}`,
      // Keeps health checks and the poll for revocations away from tests that count an upstream's requests.
      GRAPEVINE_GATEWAY__HEALTH_CHECK__INTERVAL_MS: '3600000',
      GRAPEVINE_GATEWAY__REVOCATIONS__UPSTREAMS: '[]',
      GRAPEVINE_GATEWAY__AUTH__JWKS_FILE: jwksFile,
      GRAPEVINE_SECRETS__EDGE_KEY_FILE: edgeKeyFile,
      GRAPEVINE_GATEWAY__UPSTREAMS__MOBILE: nowhere,
      // Variables override files, and those of the tests name this one.
      ...(args.includes('--config') ? {} : { GRAPEVINE_GATEWAY__UPSTREAMS__WEB: nowhere }),
      ...environment,
    },
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  let output = '';
  let errors = '';
  child.stdout?.on('data', (chunk) => {
    output += String(chunk);
  });
  child.stderr?.on('data', (chunk) => {
    errors += String(chunk);
  });
  // The event `close` would be equivalent, but it is never emitted after the supervisor's side has disconnected.
  const read = [child.stdout, child.stderr].map((stream) => stream && once(stream, 'close'));
  const exit = once(child, 'exit').then(async ([code, signal]: unknown[]) => {
    await Promise.all(read);
    return { code, signal };
  });
  return { child, output: () => output, errors: () => errors, exit };
}

/** Starts `main.ts` as a primary with this many workers, or like `startProcess` when there is one. */
export async function startWorkers(
  workers: number,
  environment: Record<string, string>,
  args: readonly string[] = [],
): Promise<GatewayProcess> {
  if (workers === 1) return startProcess(environment, args);
  // The port must stay free before the first worker listens, and between a worker that ends and the next one.
  const port = String(await lastingPort());
  const several = { GRAPEVINE_GATEWAY__WORKERS: String(workers), GRAPEVINE_GATEWAY__PORT: port };
  return startProcess({ ...several, ...environment }, args);
}

/** Returns the ports, once the process is ready. */
export async function readyPorts({ child, errors }: GatewayProcess): Promise<{ http: number; admin: number }> {
  const message = await new Promise((resolve, reject) => {
    child.once('message', resolve);
    child.once('exit', () => reject(new Error(`it ended: ${errors()}`)));
  });
  return readySchema.parse(message).ports;
}

/** Returns the process ids of its workers, when there are several. */
export function workerPids({ child }: GatewayProcess): number[] {
  // Only options of POSIX, which macOS has as well.
  const listing = execFileSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid='], { encoding: 'utf8' });
  const processes = listing.split('\n').map((line) => line.trim().split(/\s+/).map(Number));
  return processes.flatMap(([pid, parent]) => (pid !== undefined && parent === child.pid ? [pid] : []));
}

/** Whether nothing listens on the port. A gateway that stops ends its streams a moment before it stops listening. */
export async function refusesConnections(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  const [opened] = await Promise.allSettled([once(socket, 'connect')]);
  socket.destroy();
  return opened.status === 'rejected';
}
