import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { cpuMicroseconds } from '../process-cost.ts';
import type { ProxyProcess } from './contenders.ts';

export interface Load {
  readonly connections: number;
  readonly seconds: number;
  readonly path: string;
  readonly tokens: readonly string[];
  readonly headers?: Readonly<Record<string, string>>;
  /** Length of the body that each request uploads; without it, the requests are GETs. */
  readonly uploadBytes?: number;
}

export interface Measured {
  readonly requests: number;
  /** CPU time of the proxy's process, in microseconds. */
  readonly cpuPerRequest: number;
}

/** Sends the load to a proxy with wrk. Fails on any error. */
export async function putLoad({ port, child, name }: ProxyProcess, load: Load, scriptFile: string): Promise<Measured> {
  const { connections, seconds, path } = load;
  writeFileSync(scriptFile, wrkScript(load));
  const options = [
    '--timeout=30s',
    `--connections=${connections}`,
    '--threads=1',
    `--duration=${seconds}s`,
    `--script=${scriptFile}`,
  ];
  const before = cpuMicroseconds(child.pid);
  const { stdout } = await promisify(execFile)('wrk', [...options, `http://127.0.0.1:${port}${path}`]);
  const took = cpuMicroseconds(child.pid) - before;
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1]);
  if (!(requests > 0) || /Non-2xx|Socket errors/.test(stdout)) {
    throw new Error(`${name} returned errors:\n${stdout}`);
  }
  return { requests, cpuPerRequest: took / requests };
}

/** Requests that share a connection, as those of a browser or a service do. */
const http2Streams = 8;

/**
 * Sends the load by HTTP/2 with h2load, with as many requests at once. They all have the first token. Fails on any
 * error.
 */
export async function putHttp2Load(
  { port, child, name }: ProxyProcess,
  { connections, seconds, path, tokens }: Load,
): Promise<Measured> {
  const options = [
    `--clients=${connections / http2Streams}`,
    `--max-concurrent-streams=${http2Streams}`,
    `--duration=${seconds}`,
    `--header=Authorization: Bearer ${tokens[0]}`,
  ];
  const before = cpuMicroseconds(child.pid);
  const { stdout } = await promisify(execFile)('h2load', [...options, `http://127.0.0.1:${port}${path}`]);
  const took = cpuMicroseconds(child.pid) - before;
  const requests = Number(/status codes: (\d+) 2xx, 0 3xx, 0 4xx, 0 5xx/.exec(stdout)?.[1]);
  if (!(requests > 0)) throw new Error(`${name} returned errors:\n${stdout}`);
  return { requests, cpuPerRequest: took / requests };
}

/** Requests after which the compiler has optimized a proxy's code. */
const warmUpRequests = 60_000;
/** The first requests can take seconds on a busy machine. */
const warmUpSeconds = 5;

/** Warms up the compiler, because its threads use CPU time of the same process. */
export async function warmUp(
  proxy: ProxyProcess,
  load: Load,
  scriptFile: string,
  requests = warmUpRequests,
): Promise<void> {
  for (let made = 0; made < requests; ) {
    made += (await putLoad(proxy, { ...load, seconds: warmUpSeconds }, scriptFile)).requests;
  }
}

/** Uses the callers' tokens in turn. The requests are formatted once, so that wrk needs little CPU time. */
function wrkScript({ tokens, path, headers = {}, uploadBytes }: Load): string {
  const more = Object.entries(headers).map(([name, value]) => `, ["${name}"] = "${value}"`);
  return [
    'local requests, at = {}, 0',
    'function init(args)',
    `  local body = ${uploadBytes === undefined ? 'nil' : `("x"):rep(${uploadBytes})`}`,
    `  for token in ("${tokens.join(' ')}"):gmatch("%S+") do`,
    `    requests[#requests + 1] = wrk.format("${uploadBytes === undefined ? 'GET' : 'POST'}", "${path}", { Host = "127.0.0.1", Authorization = "Bearer " .. token${more.join('')} }, body)`,
    '  end',
    'end',
    'function request()',
    '  at = at % #requests + 1',
    '  return requests[at]',
    'end',
  ].join('\n');
}
