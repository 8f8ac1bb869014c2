import { TargetRules } from '../http/target-rules.ts';
import { isOwnScope } from '../identity/own-scopes.ts';
import { scopes } from '../identity/scopes.ts';
import { allRoutes } from './all-routes.ts';
import { bffWarnings } from './bff-routes.ts';
import type { ConfigSources } from './load.ts';
import { describeMisplaced, type MissingFile, missingFiles } from './missing-files.ts';
import type { Config } from './schema.ts';

/** Returns what is valid but probably a mistake. `options`: those that were written, without defaults. */
export function configWarnings(config: Config, options: unknown, sources: ConfigSources): readonly string[] {
  return [
    ...bffWarnings(config.gateway),
    ...misspeltScopes(config.gateway),
    ...refusedEndpoints(config.webhooks),
    ...missingFiles(options).map((file) => describeMissing(file, sources.file)),
    ...missingVoters(config.node),
    ...ignoredVariables(config, sources.environment),
  ];
}

/** Any word is valid as a scope of the operator's own, so a misspelt one locks all callers out. */
function misspeltScopes(gateway: Config['gateway']): string[] {
  return allRoutes(gateway).flatMap(({ name, scopes: rules }) => {
    const needed = new Set(typeof rules === 'string' ? [] : Object.values(rules).flatMap((scope) => scope ?? []));
    return [...needed].filter(isOwnScope).flatMap((scope) => {
      const meant = ['public', 'authenticated', ...scopes].find((known) => isAlmost(scope.toLowerCase(), known));
      if (meant === undefined) return [];
      return [
        `The route ${name} needs ${scope}, which counts as a scope of your own. Did you mean \`scopes: ${meant}\`?`,
      ];
    });
  });
}

/** Whether two texts are equal, except for one character or two swapped ones. */
function isAlmost(a: string, b: string): boolean {
  if (a !== '' && a[0] === b[0]) return isAlmost(a.slice(1), b.slice(1));
  const swapped = a.charAt(1) + a.charAt(0) + a.slice(2);
  return a.slice(1) === b.slice(1) || a.slice(1) === b || a === b.slice(1) || swapped === b;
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

function describeMissing(file: MissingFile, configFile: string | undefined): string {
  return (
    describeMisplaced(file, configFile) ??
    `${file.option}: this machine has no file ${file.path}, or this user cannot reach it.`
  );
}

function missingVoters({ seeds, queues }: Config['node']): string[] {
  if (seeds.length === 0 || queues.voters.length > 0) return [];
  return ['node.queues.voters is empty, so work queues, webhooks and the bridge are off. Name one or three nodes.'];
}

/** Only variables with two underscores in a row set options. */
function ignoredVariables(config: Config, environment: ConfigSources['environment']): string[] {
  const sections = Object.keys(config).map((name) => `GRAPEVINE_${name.replace(/[A-Z]/g, '_$&').toUpperCase()}_`);
  // For a service `grapevine-gateway`, Kubernetes sets GRAPEVINE_GATEWAY_PORT=tcp://…, …_PORT_8080_TCP, …_SERVICE_HOST and others.
  const injected = Object.entries(environment).flatMap(([name, value = '']) =>
    name.endsWith('_PORT') && /^(tcp|udp):/.test(value) ? [name, name.replace(/PORT$/, 'SERVICE_')] : [],
  );
  return Object.keys(environment)
    .filter((name) => !name.includes('__') && sections.some((start) => name.startsWith(start)))
    .filter((name) => !injected.some((start) => name.startsWith(start)))
    .map((name) => `${name} is ignored. Put two underscores after each section, as in GRAPEVINE_GATEWAY__PORT.`);
}
