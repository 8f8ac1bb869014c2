import { TargetRules } from '../http/target-rules.ts';
import { isWildcard } from '../registry/one-machine.ts';
import { authWarnings } from './gateway/auth-warnings.ts';
import { bffWarnings } from './gateway/bff-routes.ts';
import { guardWarnings } from './gateway/reach/guard-warnings.ts';
import type { ConfigSources } from './load.ts';
import { describeMisplaced, missingFiles, type NamedFile } from './missing-files.ts';
import { misspellings } from './misspellings.ts';
import type { Config } from './schema.ts';

/** Returns what is valid but probably a mistake. `options`: the options that were written, without defaults. */
export function configWarnings(config: Config, options: unknown, sources: ConfigSources): readonly string[] {
  return [
    ...gatewayWarnings(config.gateway),
    ...refusedEndpoints(config.webhooks),
    ...unstatedJobHeaders(config.bridge),
    ...missingFiles(options).map((file) => describeMissing(file, sources.file)),
    ...exposedDevelopment(config.bffWeb),
    ...missingVoters(config.node),
    ...missingPruning(config.node),
    ...ignoredVariables(config, sources.environment),
  ];
}

/** Returns the warnings about the gateway's section, which a gateway also logs. */
export function gatewayWarnings(gateway: Config['gateway']): readonly string[] {
  return [...bffWarnings(gateway), ...guardWarnings(gateway), ...misspellings(gateway), ...authWarnings(gateway)];
}

/** Resolves no names, because the service may run in another network. */
function refusedEndpoints({ allowedAddresses, endpoints }: Config['webhooks']): string[] {
  const rules = new TargetRules(allowedAddresses);
  return Object.entries(endpoints).flatMap(([name, { url }]) => {
    const { hostname } = new URL(url);
    const reason = rules.reasonAgainst(hostname === 'localhost' ? '127.0.0.1' : hostname);
    return reason === undefined ? [] : [`webhooks.endpoints.${name}.url: ${reason}, so its webhooks will fail.`];
  });
}

function unstatedJobHeaders({ routes }: Config['bridge']): string[] {
  return Object.entries(routes)
    .filter(([, route]) => route.direction === 'in' && route.allowJobHeaders === undefined)
    .map(
      ([name]) =>
        `bridge.routes.${name}.allowJobHeaders is not set, so its producers can delay, repeat and hide jobs. Set it to false, or to true if they should.`,
    );
}

function describeMissing(file: NamedFile, configFile: string | undefined): string {
  return (
    describeMisplaced(file, configFile) ??
    `${file.option}: this machine has no file ${file.path}, or this user cannot reach it.`
  );
}

function exposedDevelopment({ host, mode }: Config['bffWeb']): string[] {
  if (mode === 'production' || !isWildcard(host)) return [];
  return ['bffWeb.mode is development, so GraphiQL and introspection are on. For real users, set it to production.'];
}

function missingVoters({ seeds, registry, queues }: Config['node']): string[] {
  const hasPeers = seeds.length > 0 || registry.kind !== 'static';
  if (!hasPeers || queues.voters.length > 0) return [];
  return ['node.queues.voters is empty, so work queues, webhooks and the bridge are off. Name one or three nodes.'];
}

function missingPruning({ retention, pruneAfterSeconds }: Config['node']): string[] {
  if (retention.length === 0 || pruneAfterSeconds !== undefined) return [];
  return [
    'node.pruneAfterSeconds is not set, so the hashes of expired messages stay for ever. 604800 keeps them for a week.',
  ];
}

/** Warns of variables that look like options but are ignored: only names with two underscores in a row set options. */
function ignoredVariables(config: Config, environment: ConfigSources['environment']): string[] {
  const sections = Object.keys(config).map((name) => `GRAPEVINE_${name.replace(/[A-Z]/g, '_$&').toUpperCase()}_`);
  // For a service `grapevine-gateway`, Kubernetes sets GRAPEVINE_GATEWAY_PORT=tcp://…, …_PORT_8080_TCP, …_SERVICE_HOST
  // and others.
  const injected = Object.entries(environment).flatMap(([name, value = '']) =>
    name.endsWith('_PORT') && /^(tcp|udp):/.test(value) ? [name, name.replace(/PORT$/, 'SERVICE_')] : [],
  );
  return Object.keys(environment)
    .filter((name) => !name.includes('__') && sections.some((start) => name.startsWith(start)))
    .filter((name) => !injected.some((start) => name.startsWith(start)))
    .map((name) => `${name} is ignored. Put two underscores after each section, as in GRAPEVINE_GATEWAY__PORT.`);
}
