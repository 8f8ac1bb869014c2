import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { startCluster } from '../../e2e/cluster.ts';
import type { TokenKey } from '../proxies/bearers.ts';
import type { Stack } from './stack.ts';

/** Above what the load reaches, because all requests come from one address. */
const rate = JSON.stringify({ perSecond: 10_000_000, burst: 10_000_000 });
export const withoutRateLimits = {
  GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: rate,
  GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: rate,
};

const keySetSchema = z.object({ keys: z.array(z.object({ kid: z.string(), k: z.string().optional() })) });

export interface DefaultCluster extends Stack {
  readonly gateway: string;
  /** The base URLs of all services. */
  readonly urls: readonly string[];
  readonly nodeUrls: readonly string[];
  /** May read and write every topic. */
  readonly token: string;
  readonly operatorToken: string;
}

/** Runs `grapevine up` of a checkout, with default settings apart from `environment`. */
export async function startDefaultCluster(
  name: string,
  dataDir: string,
  checkout?: string,
  environment: Record<string, string> = withoutRateLimits,
): Promise<DefaultCluster> {
  const cluster = await startCluster({
    dataDir,
    environment,
    ...(checkout === undefined ? {} : { checkout }),
  });
  const { processes } = await cluster.readFile();
  return {
    name,
    gateway: cluster.gateway,
    urls: processes.map(({ http }) => http),
    nodeUrls: processes.filter(({ name }) => name.startsWith('node')).map(({ http }) => http),
    token: cluster.tokens.web,
    operatorToken: cluster.tokens.operator,
    tokenKey: sharedKeyIn(join(dataDir, 'secrets/jwks.json')),
    port: Number(new URL(cluster.gateway).port),
    processes: [...processes, { name: 'supervisor', pid: cluster.supervisorPid }],
    copyFolder: join(dataDir, 'node-1'),
    close: async () => void (await cluster.stop()),
  };
}

export function sharedKeyIn(file: string): TokenKey {
  const { keys } = keySetSchema.parse(JSON.parse(readFileSync(file, 'utf8')));
  for (const { kid, k } of keys) if (k !== undefined) return { kid, secret: Buffer.from(k, 'base64url') };
  throw new Error(`Expected a shared key in ${file}.`);
}
