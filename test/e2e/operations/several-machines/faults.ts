/** What can go wrong. The operator's gateway is on a.example, so most faults hit b.example. */
import type { Application } from './application.ts';
import type { Site } from './site.ts';

export interface Fault {
  readonly name: string;
  /** What the first line of `status` has to say. */
  readonly headline: RegExp;
  readonly cause: () => unknown;
  readonly repair: () => unknown;
}

const ports = { gateway: 8443, 'bff-web': 8081, 'bff-mobile': 8082, 'bff-service': 8083, node: 7101 };

function silent(role: string, port: number): RegExp {
  return new RegExp(`${role === 'node' ? 'node b' : role} on host b.example does not respond at TCP ${port}`);
}

function atHost(site: Site, name: string, headline: RegExp, cause: string, repair: string): Fault {
  const run = (commands: string) => () => site.run(`ssh root@b.example '${commands}'`);
  return { name, headline, cause: run(cause), repair: run(repair) };
}

/** For a host that runs separate services. */
export function roleFaults(site: Site): Fault[] {
  return Object.entries(ports).map(([role, port]) =>
    atHost(site, `${role} crashes`, silent(role, port), `crash ${role}`, `systemctl start grapevine@${role}`),
  );
}

export function portFaults(site: Site): Fault[] {
  const closed = (port: string, headline: RegExp) =>
    atHost(site, `${port} is closed`, headline, `firewall add ${port}`, `firewall delete ${port}`);
  return [
    ...Object.entries(ports).map(([role, port]) => closed(`tcp ${port}`, silent(role, port))),
    closed('tcp 9080', silent('gateway', 9080)),
    closed('udp 7201', /\bb responds by HTTP, but its gossip does not arrive: check UDP 7201/),
  ];
}

export function otherFaults(site: Site, application: Application): Fault[] {
  const everywhere = (commands: string) => () =>
    site.run(`for host in ${site.hosts.join(' ')}; do ssh root@$host '${commands}'; done`);
  const data = '/var/lib/grapevine/node';
  return [
    atHost(site, 'a clock is wrong', /\bb has a clock that is .* behind/, 'echo -180000 > clock', 'echo 0 > clock'),
    atHost(site, 'a disk is full', /\bb (has no room|accepts no messages: .*space)/, 'fill_disk', 'free_disk'),
    {
      name: 'the worker is missing',
      headline: /the queue jobs has .* and no worker/,
      cause: () => application.stopWorker(),
      repair: () => application.startWorker(),
    },
    {
      name: 'a host is cloned',
      headline: /two running processes use the name b\b/i,
      cause: () =>
        site.run(`
          ssh root@b.example systemctl stop grapevine@serve
          cp -a "$HOSTS"/b.example/{etc,var} "$HOSTS"/d.example/
          for host in b d; do ssh root@$host.example start serve; done`),
      // The original may be the one that has stopped writing.
      repair: () => site.run('ssh root@d.example systemctl stop grapevine@serve; ssh root@b.example try_restart serve'),
    },
    {
      name: 'no node can start',
      headline: /no node responds/i,
      cause: everywhere(`crash serve; mv ${data} ${data}.away; touch ${data}; systemctl start grapevine@serve`),
      // `serve` keeps trying, so it must not find the place empty in between.
      repair: everywhere(
        `kill -STOP $(cat serve.pid); rm ${data}; mv ${data}.away ${data}; kill -CONT $(cat serve.pid)`,
      ),
    },
  ];
}
