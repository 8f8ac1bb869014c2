import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { cpuMicroseconds } from '../process-cost.ts';
import { bearerTokens } from '../proxies/bearers.ts';
import type { PathRequest } from './requests.ts';
import type { Stack } from './stack.ts';
import { wrkScript } from './wrk-script.ts';

export interface Measured {
  readonly requests: number;
  /** CPU time of all processes per request, in microseconds. */
  readonly cpu: number;
  readonly perSecond: number;
  /** Latency in milliseconds. */
  readonly p50: number;
  readonly p99: number;
  /** CPU time per request of each process. */
  readonly parts: ReadonlyMap<string, number>;
}

export interface Load {
  readonly clients: number;
  readonly seconds: number;
  /** Path of the script for wrk. */
  readonly scriptFile: string;
}

type LoadedStack = Pick<Stack, 'name' | 'port' | 'tokenKey' | 'processes'>;

const callers = 100;

/**
 * Sends `request` for some seconds. Each client waits for its response before it sends the next request. Fails on any
 * error.
 */
export async function putLoad(stack: LoadedStack, request: PathRequest, load: Load): Promise<Measured> {
  const { clients, seconds, scriptFile } = load;
  writeFileSync(scriptFile, wrkScript(request, request.tokens ?? bearerTokens(callers, stack.tokenKey)));
  const options = ['--latency', '--timeout=30s', `--connections=${clients}`, '--threads=1', `--duration=${seconds}s`];
  const before = stack.processes.map(({ pid }) => cpuMicroseconds(pid));
  const url = `http://127.0.0.1:${stack.port}`;
  const { stdout } = await promisify(execFile)('wrk', [...options, `--script=${scriptFile}`, url]);
  const used = stack.processes.map(({ pid }, i) => cpuMicroseconds(pid) - (before[i] ?? 0));
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1]);
  if (!(requests > 0) || /Non-2xx|Socket errors/.test(stdout)) {
    throw new Error(`${stack.name} returned errors for ${request.name}:\n${stdout}`);
  }
  return {
    requests,
    cpu: used.reduce((sum, one) => sum + one, 0) / requests,
    perSecond: Number(/Requests\/sec:\s+([\d.]+)/.exec(stdout)?.[1]),
    p50: latency(stdout, 50),
    p99: latency(stdout, 99),
    parts: new Map(stack.processes.map(({ name }, i) => [name, (used[i] ?? 0) / requests])),
  };
}

const milliseconds: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1_000 };

/** Returns a percentile from the output of wrk, in milliseconds. */
function latency(output: string, percentile: number): number {
  const [, value, unit = ''] = new RegExp(`${percentile}%\\s+([\\d.]+)(us|ms|s)`).exec(output) ?? [];
  return Number(value) * (milliseconds[unit] ?? Number.NaN);
}
