import { Agent } from 'node:http';
import { type Config, configSchema } from '@grapevine/shared/config/schema.ts';
import { startRunningGateway } from '../support/running-gateway.ts';
import { admitOrRefuse, memberCookie } from './auth-service.ts';
import { type TestRequest, write } from './cases/requests.ts';
import { exchange, type Outcome } from './exchange.ts';
import { type ConfiguredRoute, configured, type RouteTable } from './route-table.ts';
import type { RealServer } from './servers/real-server.ts';

/** A real gateway with one generated table, in front of a real server. */
export interface TableGateway extends AsyncDisposable {
  readonly config: Config;
  /** Call it for one request at a time, because requests change the server's files. */
  send(request: TestRequest): Promise<Outcome>;
}

const unlimited = { perSecond: 10_000_000, burst: 10_000_000 };

/** Returns undefined if the configuration refuses the table. `routes` replace those of the table after an edit. */
export async function startTableGateway(
  table: RouteTable,
  server: RealServer,
  routes: readonly ConfiguredRoute[] = table.routes.map(configured),
): Promise<TableGateway | undefined> {
  const settings = {
    ...table,
    routes,
    upstreams: { app: { instances: [`http://127.0.0.1:${server.port}`], healthCheck: 'none' } },
    rateLimit: { address: unlimited },
    // Some odd requests make a server fail. That must not keep the next ones from it.
    breaker: { volume: 100_000 },
  };
  const { data: config } = configSchema.safeParse({ gateway: settings });
  if (config === undefined) return undefined;
  const gateway = await startRunningGateway(settings);
  gateway.mobile.respondWith(admitOrRefuse);
  const hasCache = table.routes.some(({ cache }) => cache);
  const agent = new Agent({ keepAlive: true });
  return {
    config,
    async send(request) {
      const written = write(request);
      // A member reads first, so that the cache has something to give away.
      if (hasCache && written.method === 'GET') {
        await exchange(gateway.port, agent, server, {
          ...written,
          headers: { ...written.headers, cookie: memberCookie },
        });
      }
      return exchange(gateway.port, agent, server, written);
    },
    async [Symbol.asyncDispose]() {
      agent.destroy();
      await gateway.stop();
    },
  };
}
