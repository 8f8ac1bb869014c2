/** What `grapevine init` writes so that `status` and the console know every process. */
import type { PlannedProcess } from '@grapevine/shared/config/planned-processes.ts';
import { bracketed } from '../supervisor/plan.ts';
import type { HostConfig } from './host-config.ts';

type Listener = { readonly host: string; readonly port: number; readonly tls?: unknown };

/** Returns the text of `processesFile` for a host with BFFs: the processes of its cell, and all gateways. */
export function processesText({ config: { cell } }: HostConfig, configs: readonly HostConfig[]): string {
  const visible = configs.filter((one) => one.config.cell === cell || one.roles.includes('gateway'));
  const processes = visible.flatMap((one) => processesOf(one, configs.length === 1));
  return `${JSON.stringify(processes, null, 2)}\n`;
}

function processesOf({ host, roles, config, hasServiceBff }: HostConfig, isOnlyHost: boolean): PlannedProcess[] {
  const { gateway, node, webhooks, bridge } = config;
  const isHidden = (address: string): boolean => /^(127\.|::1$|localhost$)/.test(address) && address !== host;
  /** Returns where bff-web reaches a listener; undefined if it cannot. */
  const addressOf = (listening: string): string | undefined =>
    isHidden(listening) && !isOnlyHost ? undefined : listening.replace(/^(0\.0\.0\.0|::)$/, host);
  const at = (role: PlannedProcess['role'], listener: Listener): PlannedProcess => {
    // Other processes call nodes and BFFs by the name of the host, which is also the name in their certificates.
    const isByName = (role === 'node' || role.startsWith('bff')) && !isHidden(listener.host);
    const address = isByName ? host : addressOf(listener.host);
    return address === undefined ? { role, host } : { role, host, url: urlOf(address, listener) };
  };
  const publicHost = addressOf(gateway.host);
  const forClients = publicHost !== undefined && {
    publicPort: gateway.port,
    ...(publicHost !== host && { publicHost }),
  };
  const admin = { host: gateway.adminHost, port: gateway.adminPort };
  return [
    roles.includes('gateway') && { ...at('gateway', admin), ...forClients },
    roles.includes('bff') && at('bff-web', config.bffWeb),
    roles.includes('bff') && at('bff-mobile', config.bffMobile),
    hasServiceBff && at('bff-service', config.bffService),
    roles.includes('node') && { ...at('node', { ...node, port: node.httpPort }), name: node.name },
    Object.keys(webhooks.endpoints).length > 0 && at('webhooks', webhooks),
    Object.keys(bridge.routes).length > 0 && at('bridge', bridge),
  ].filter((process) => process !== false);
}

export function urlOf(host: string, { port, tls }: Omit<Listener, 'host'>): string {
  return `${tls === undefined ? 'http' : 'https'}://${bracketed(host)}:${port}`;
}
