import { existsSync } from 'node:fs';
import { TargetRules } from '../http/target-rules.ts';
import { isOwnScope } from '../identity/own-scopes.ts';
import { scopes } from '../identity/scopes.ts';
import { allRoutes } from './all-routes.ts';
import { bffWarnings } from './bff-routes.ts';
import type { Config } from './schema.ts';

/** Returns what is valid but probably a mistake. `options`: those that were written, without defaults. */
export function configWarnings(config: Config, options: unknown): readonly string[] {
  return [
    ...bffWarnings(config.gateway),
    ...misspeltScopes(config.gateway),
    ...refusedEndpoints(config.webhooks),
    ...missingFiles(options, []),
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

/** The name of every option with the path of a file ends with `File`. */
function missingFiles(value: unknown, path: readonly string[]): string[] {
  if (typeof value === 'object' && value !== null) {
    return Object.entries(value).flatMap(([name, member]) => missingFiles(member, [...path, name]));
  }
  if (typeof value !== 'string' || !/^[a-z]+File$/i.test(path.at(-1) ?? '') || existsSync(value)) return [];
  return [`${path.join('.')}: this machine has no file ${value}, or this user cannot reach it.`];
}
