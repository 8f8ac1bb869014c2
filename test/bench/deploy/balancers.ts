/**
 * The proxies that are compared. Each passes `/NAME` on to the service with that name. HAProxy and nginx know the
 * addresses of future instances from the start, so they need no reload.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { healthPath } from '../bad-instance/service.ts';
import { type ProxyProcess, startGateway } from '../proxies/contenders.ts';
import { startListener } from '../proxies/listener.ts';
import { startNginx } from '../proxies/nginx.ts';
import { dnsName, type Instance, type Site } from './site.ts';

export interface Balancer {
  readonly name: string;
  start(site: Site): Promise<ProxyProcess>;
}

const weightAt = (index: number): number => (index === 0 ? 98 : 2);

/** Has its default settings for the health of instances. */
const grapevine: Balancer = {
  name: 'grapevine gateway',
  async start({ folder, dns, pairs }) {
    const nowhere = `http://127.0.0.1:${await lastingPort()}`;
    const weighted = (all: readonly Instance[]) =>
      all.map(({ address }, index) => ({ url: `http://${address}`, weight: weightAt(index) }));
    const upstreams = {
      rolling: { kind: 'file', path: join(folder, 'rolling') },
      moving: { kind: 'dns', name: dnsName, port: pairs.moving[0].port, servers: [dns.address] },
      canary: weighted(pairs.canary),
      failing: weighted(pairs.failing),
      cold: { kind: 'file', path: join(folder, 'cold') },
      sticky: { instances: pairs.sticky.map(({ address }) => `http://${address}`), sticky: 'cookie' },
    };
    const settings = Object.entries({ ...upstreams, service: [nowhere] }).map(([name, upstream]) => [
      `GRAPEVINE_GATEWAY__UPSTREAMS__${name.toUpperCase()}`,
      JSON.stringify(upstream),
    ]);
    const routes = Object.keys(upstreams).map((name) => {
      return { name, path: `/${name}/**`, upstream: name, scopes: 'authenticated' };
    });
    return startGateway(nowhere, folder, {
      ...Object.fromEntries(settings),
      GRAPEVINE_GATEWAY__HEALTH_CHECK__PATH: healthPath,
      GRAPEVINE_GATEWAY__EXTRA_ROUTES: JSON.stringify(routes),
      GRAPEVINE_GATEWAY__REVOCATIONS__UPSTREAMS: '[]',
    });
  },
};

const haproxy: Balancer = {
  name: 'HAProxy, checks, slowstart, resolvers',
  async start({ folder, dns, rolling, pairs }) {
    const port = await lastingPort();
    const servers = (all: readonly Instance[], options = (_index: number) => ''): string[] =>
      all.map(({ address }, index) => `server instance-${index} ${address} ${options(index)}`);
    // It takes only the canary out after errors, because the stable instance also has three in a row now and then.
    const watched = 'inter 2s rise 5 observe layer7 error-limit 3 on-error mark-down';
    const weighted = (all: readonly Instance[]): string[] => [
      'balance roundrobin',
      ...servers(all, (index) => `weight ${weightAt(index)} ${index === 0 ? '' : watched}`),
    ];
    const backends = {
      rolling: servers(rolling.flat()),
      moving: [`server instance ${dnsName}:${pairs.moving[0].port} resolvers names resolve-prefer ipv4 init-addr none`],
      canary: weighted(pairs.canary),
      failing: weighted(pairs.failing),
      cold: servers(pairs.cold, () => 'weight 100 slowstart 30s'),
      sticky: ['cookie instance insert indirect', ...servers(pairs.sticky, (index) => `cookie ${index}`)],
    };
    const config = [
      ...['global', 'maxconn 1024'],
      ...['defaults', 'mode http', 'balance leastconn', 'option redispatch 1', `option httpchk GET ${healthPath}`],
      ...['timeout connect 1s', 'timeout client 30s', 'timeout server 30s', 'timeout check 2s'],
      'default-server check inter 500ms rise 1 fall 2',
      ...['resolvers names', `nameserver only ${dns.address}`, 'timeout resolve 1s', 'hold valid 1s'],
      ...['frontend callers', `bind 127.0.0.1:${port}`, 'use_backend %[path,word(1,/)]'],
      ...Object.entries(backends).flatMap(([name, lines]) => [`backend ${name}`, ...lines]),
    ];
    const file = join(folder, 'haproxy.cfg');
    writeFileSync(file, `${config.join('\n')}\n`);
    return { name: this.name, port, child: await startListener('haproxy', ['-db', '-q', '-f', file], port) };
  },
};

/** Its free version has no health checks, slow start or sticky cookies. */
const nginx: Balancer = {
  name: 'nginx, max_fails=3, resolver',
  start({ folder, dns, rolling, pairs }) {
    const servers = (all: readonly Instance[], options = (_index: number) => ''): string =>
      all.map(({ address }, index) => `server ${address} ${options(index)};`).join(' ');
    const weight = (index: number): string => `weight=${weightAt(index)} max_fails=${index === 0 ? 0 : 3}`;
    const upstreams = Object.entries({
      rolling: `least_conn; ${servers(rolling.flat(), () => 'fail_timeout=1s')}`,
      canary: servers(pairs.canary, weight),
      failing: servers(pairs.failing, weight),
      cold: `least_conn; ${servers(pairs.cold)}`,
      sticky: `hash $http_authorization consistent; ${servers(pairs.sticky)}`,
    });
    return startNginx(this.name, folder, (port) => [
      `proxy_next_upstream error timeout http_500 http_503; resolver ${dns.address} ipv6=off;`,
      ...upstreams.map(([name, lines]) => `upstream ${name} { ${lines} }`),
      `server { listen 127.0.0.1:${port};`,
      ...upstreams.map(([name]) => `location /${name} { proxy_pass http://${name}; }`),
      // Only with a variable does it resolve the name again.
      `location /moving { set $name ${dnsName}; proxy_pass http://$name:${pairs.moving[0].port}; }`,
      '}',
    ]);
  },
};

/** Ours first. */
export const balancers: readonly Balancer[] = [grapevine, haproxy, nginx];
