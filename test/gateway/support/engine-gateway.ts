import { once } from 'node:events';
import { createServer as createHttp1Server } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { UpstreamStatus } from '@grapevine/gateway/upstreams/choice/upstream-pool.ts';
import type { Engine } from '@grapevine/gateway/upstreams/engines/upstream.ts';
import type { InstanceStatus } from '@grapevine/gateway/upstreams/health/upstream-instance.ts';
import type { RequestHandler } from './recording-upstream.ts';
import { type RunningGateway, startRunningGateway } from './running-gateway.ts';

export const allEngines: readonly Engine[] = ['dispatch', 'proxy', 'http2'];

export interface EngineGateway extends AsyncDisposable, Pick<RunningGateway, 'url' | 'port' | 'clock'> {
  /** The state of the upstream's instances. */
  instances(): Promise<readonly InstanceStatus[]>;
}

export interface EngineGatewayOptions {
  /** Options of the route. */
  readonly route?: object;
  /** URLs of further instances. */
  readonly others?: readonly string[];
}

/** Starts a gateway with one public route, to a server that speaks the engine's protocol and passes health checks. */
export async function startEngineGateway(
  engine: Engine,
  handler: RequestHandler,
  { route, others = [] }: EngineGatewayOptions = {},
): Promise<EngineGateway> {
  const server: Server = engine === 'http2' ? createHttp2Server() : createHttp1Server();
  const serve: RequestHandler = (request, response) => {
    if (request.url === '/readyz') response.end();
    else handler(request, response);
  };
  const sockets: Socket[] = [];
  server.on('request', serve).on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const gateway = await startRunningGateway({
    upstreams: { app: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`, ...others] },
    routes: [{ name: 'app', path: '/**', upstream: 'app', scopes: 'public', engine, ...route }],
  });
  return {
    ...gateway,
    instances: async () => {
      const response = await fetch(`${gateway.adminUrl}/upstreams`);
      const { upstreams } = (await response.json()) as { upstreams: UpstreamStatus[] };
      return upstreams.find(({ name }) => name === 'app')?.instances ?? [];
    },
    [Symbol.asyncDispose]: async () => {
      await gateway.stop();
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
