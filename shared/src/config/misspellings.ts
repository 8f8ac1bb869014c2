import { scopes } from '../contracts/scopes.ts';
import { isOwnScope } from '../identity/own-scopes.ts';
import { allRoutes } from './gateway/all-routes.ts';
import type { ClaimsConfig } from './gateway/claims-schema.ts';
import type { GatewayConfig } from './schema.ts';

/** Standard claims that name a user. Names such as `role` and `roles` are both in use, so they are not compared. */
const userClaims = ['sub', 'email', 'preferred_username'];

/** Any word is valid as a custom scope or as a claim, so a misspelt word silently locks callers out. */
export function misspellings(gateway: GatewayConfig): string[] {
  const { claims, issuers } = gateway.auth;
  return [
    ...inRoutes(gateway),
    ...inGrants('gateway.auth.claims', claims),
    ...Object.entries(issuers).flatMap(([name, one]) => [
      ...inGrants(`gateway.auth.issuers.${name}.claims`, one.claims),
    ]),
  ];
}

function inRoutes(gateway: GatewayConfig): string[] {
  return allRoutes(gateway).flatMap(({ name, scopes: rules }) => {
    const needed = new Set(typeof rules === 'string' ? [] : Object.values(rules).flatMap((scope) => scope ?? []));
    return [...needed].flatMap((scope) => {
      const meant = meantScope(scope, ['public', 'authenticated', ...scopes]);
      if (meant === undefined) return [];
      return [
        `The route ${name} needs ${scope}, which counts as a scope of your own. Did you mean \`scopes: ${meant}\`?`,
      ];
    });
  });
}

function* inGrants(option: string, { everyone, grants }: ClaimsConfig): Generator<string> {
  for (const scope of new Set([
    ...everyone,
    ...Object.values(grants).flatMap((byValue) => Object.values(byValue).flat()),
  ])) {
    const meant = meantScope(scope, scopes);
    // The advice keeps the scope's topics. Without the topics, the suggested scope would grant all topics.
    const advice = [meant, ...scope.split(':').slice(2)].join(':');
    if (meant !== undefined)
      yield `${option} grants ${scope}, which counts as a scope of your own. Did you mean ${advice}?`;
    for (const [, name = ''] of scope.matchAll(/\{([^{}]+)\}/g)) {
      const claim = meantClaim(name);
      if (claim !== undefined)
        yield `${option} grants ${scope} only to tokens with a claim "${name}". Did you mean {${claim}}?`;
    }
  }
}

function meantScope(scope: string, known: readonly string[]): string | undefined {
  if (!isOwnScope(scope)) return undefined;
  const withoutTopic = scope.toLowerCase().split(':', 2).join(':');
  return known.find((one) => isAlmost(withoutTopic, one));
}

function meantClaim(name: string): string | undefined {
  if (userClaims.includes(name)) return undefined;
  const plain = name.trim().toLowerCase();
  return ['subject', 'principal'].includes(plain) ? 'sub' : userClaims.find((one) => isAlmost(plain, one));
}

/** Whether two texts are equal, except for one character or two swapped characters. */
function isAlmost(a: string, b: string): boolean {
  if (a !== '' && a[0] === b[0]) return isAlmost(a.slice(1), b.slice(1));
  const swapped = a.charAt(1) + a.charAt(0) + a.slice(2);
  return a.slice(1) === b.slice(1) || a.slice(1) === b || a === b.slice(1) || swapped === b;
}
