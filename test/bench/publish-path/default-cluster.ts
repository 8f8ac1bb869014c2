import { startCluster } from '../../e2e/cluster.ts';
import type { Stack } from './stack.ts';

/** Above what the load reaches, because all requests come from one caller. */
const rate = JSON.stringify({ perSecond: 10_000_000, burst: 10_000_000 });

export interface DefaultCluster extends Stack {
  readonly gateway: string;
  /** May read and write every topic. */
  readonly token: string;
}

/** Runs `grapevine up` of a checkout, with default settings apart from the rate limits. */
export async function startDefaultCluster(name: string, dataDir: string, checkout?: string): Promise<DefaultCluster> {
  const environment = { GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: rate, GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: rate };
  const cluster = await startCluster({ dataDir, environment, ...(checkout === undefined ? {} : { checkout }) });
  return {
    name,
    gateway: cluster.gateway,
    token: cluster.tokens.web,
    port: Number(new URL(cluster.gateway).port),
    processes: (await cluster.readFile()).processes,
    close: async () => void (await cluster.stop()),
  };
}
