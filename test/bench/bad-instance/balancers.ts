/** The proxies that are compared. Each passes `/NAME` on to the instances of the service with that name. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { type ProxyProcess, startGateway } from '../proxies/contenders.ts';
import { startListener } from '../proxies/listener.ts';
import { startNginx } from '../proxies/nginx.ts';
import { healthPath, type Service } from './service.ts';

export interface Balancer {
  readonly name: string;
  start(services: readonly Service[], directory: string): Promise<ProxyProcess>;
}

/** Above what the highest rate keeps open at instances that hang. */
const connections = 4_096;

/** Has its default settings for the health of instances. */
const grapevine: Balancer = {
  name: 'grapevine gateway',
  async start(services, directory) {
    const nowhere = `http://127.0.0.1:${await lastingPort()}`;
    const upstreams = services.map(({ name, addresses }) => [
      `GRAPEVINE_GATEWAY__UPSTREAMS__${name.toUpperCase()}`,
      JSON.stringify({ instances: addresses.map((address) => `http://${address}`), healthCheck: { path: healthPath } }),
    ]);
    const routes = services.map(({ name }) => ({ name, path: `/${name}`, upstream: name, scopes: 'authenticated' }));
    return startGateway(nowhere, directory, {
      ...Object.fromEntries(upstreams),
      GRAPEVINE_GATEWAY__UPSTREAMS__SERVICE: JSON.stringify([nowhere]),
      GRAPEVINE_GATEWAY__EXTRA_ROUTES: JSON.stringify(routes),
      GRAPEVINE_GATEWAY__REVOCATIONS__UPSTREAMS: '[]',
    });
  },
};

/** Takes an instance out after three errors in a row, until it has passed five health checks. */
const haproxy: Balancer = {
  name: 'HAProxy, leastconn, observe layer7',
  async start(services, directory) {
    const port = await lastingPort();
    const config = [
      'global',
      `  maxconn ${connections}`,
      'defaults',
      '  mode http',
      '  balance leastconn',
      '  option redispatch',
      `  option httpchk GET ${healthPath}`,
      '  timeout connect 1s',
      '  timeout client 30s',
      '  timeout server 30s',
      '  default-server check inter 2s rise 5 observe layer7 error-limit 3 on-error mark-down',
      'frontend callers',
      `  bind 127.0.0.1:${port}`,
      ...services.map(({ name }) => `  use_backend ${name} if { path /${name} }`),
      ...services.flatMap(({ name, addresses }) => [
        `backend ${name}`,
        ...addresses.map((address, number) => `  server instance-${number} ${address}`),
      ]),
    ];
    const file = join(directory, 'haproxy.cfg');
    writeFileSync(file, `${config.join('\n')}\n`);
    // In the foreground, and without a message for each instance that it takes out.
    return { name: this.name, port, child: await startListener('haproxy', ['-db', '-q', '-f', file], port) };
  },
};

/** Takes an instance out for 10 s after three errors. Its free version has no health checks. */
const nginx: Balancer = {
  name: 'nginx, least_conn, max_fails=3',
  start(services, directory) {
    const lines = (port: number): string[] => [
      'proxy_next_upstream error timeout http_500;',
      ...services.flatMap(({ name, addresses }) => [
        `upstream ${name} { least_conn;`,
        ...addresses.map((address) => `  server ${address} max_fails=3 fail_timeout=10s;`),
        '}',
      ]),
      `server { listen 127.0.0.1:${port};`,
      ...services.map(({ name }) => `  location = /${name} { proxy_pass http://${name}; }`),
      '}',
    ];
    return startNginx(this.name, directory, lines, { connections });
  },
};

/** Ours first. */
export const balancers: readonly Balancer[] = [grapevine, haproxy, nginx];
