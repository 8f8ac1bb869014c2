/** Derives faults from what `init` has written, so that a new file or port is covered without a change here. */
import { readdir } from 'node:fs/promises';
import { join, parse } from 'node:path';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { plannedProcessesSchema } from '@grapevine/shared/config/planned-processes.ts';
import type { Site } from '../site.ts';
import { foreignHosts } from './wrong-folders.ts';

export interface GeneratedFault {
  readonly name: string;
  readonly kind: 'file' | 'path';
  /** The hosts that `status` may blame. The first is the one to restart. */
  readonly hosts: readonly [string, ...string[]];
  /** Commands for the operator's terminal. */
  readonly cause: string;
  readonly repair: string;
}

const states = ['missing', 'empty', 'outdated', 'foreign'] as const;

export async function generateFaults(site: Site): Promise<GeneratedFault[]> {
  return [...(await pathFaults(site)), ...(await fileFaults(site))];
}

/** The hosts take turns, so each file is wrong at each host in some way. */
async function fileFaults(site: Site): Promise<GeneratedFault[]> {
  const names = (await readdir(join(site.desk, 'deployment/a.example'))).sort();
  // A certificate and its key can also be wrong together, and then they match.
  const pairs = [...Map.groupBy(names, (name) => parse(name).name).values()].filter(({ length }) => length > 1);
  const cases = [...names.map((name) => [name]), ...pairs].flatMap((files) => states.map((state) => ({ files, state })));
  return cases.map(({ files, state }, index) => {
    const turn = index % site.hosts.length;
    const host = site.hosts[turn] ?? '';
    const directory = `"$HOSTS"/${host}/etc/grapevine`;
    const spoil = (file: string): string =>
      ({
        missing: `rm ${directory}/${file}`,
        empty: `: > ${directory}/${file}`,
        outdated: `replace_file outdated/${host}/${file} ${directory}/${file}`,
        foreign: `replace_file foreign/${foreignHosts[turn]}/${file} ${directory}/${file}`,
      })[state];
    return {
      name: `${files.join('+')} is ${state} at ${host}`,
      kind: 'file',
      hosts: [host],
      cause: [...files.map(spoil), `ssh root@${host} systemctl reload grapevine@serve`].join('\n'),
      repair: `cp -a deployment/${host}/. ${directory}; ssh root@${host} try_restart serve`,
    };
  });
}

async function pathFaults(site: Site): Promise<GeneratedFault[]> {
  const pairs = site.hosts.flatMap((one, index) => site.hosts.slice(index + 1).map((other) => [one, other] as const));
  return (await portsOf(site)).flatMap((port) =>
    pairs.flatMap(([one, other]) => [
      blocked(port, one, other, false),
      blocked(port, other, one, false),
      blocked(port, one, other, true),
    ]),
  );
}

function blocked(port: string, from: string, to: string, isMutual: boolean): GeneratedFault {
  const firewalls = (action: string): string => {
    const rule = (at: string, source: string) => `ssh root@${at} firewall ${action} ${port} ${source}`;
    return isMutual ? `${rule(to, from)}; ${rule(from, to)}` : rule(to, from);
  };
  return {
    name: `${port} is blocked ${isMutual ? `between ${from} and ${to}` : `from ${from} to ${to}`}`,
    kind: 'path',
    hosts: [to, from],
    cause: firewalls('add'),
    repair: firewalls('delete'),
  };
}

/** Returns the ports that every host has, such as `tcp 7101`. */
async function portsOf(site: Site): Promise<string[]> {
  const processes = plannedProcessesSchema.parse(JSON.parse(await site.read('a.example/processes.json')));
  const tcp = processes.flatMap(({ url, publicPort }) => [url && new URL(url).port, publicPort].filter(Boolean));
  const common = [...Map.groupBy(tcp, String)].filter(([, all]) => all.length === site.hosts.length);
  const { node } = loadConfig({ file: join(site.desk, 'deployment/a.example/grapevine.yaml'), environment: {} });
  return [...common.map(([port]) => `tcp ${port}`), `udp ${node.udpPort}`];
}
