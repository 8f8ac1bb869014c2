import type { IssuerConfig } from '@grapevine/shared/config/gateway/issuers-schema.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';

/**
 * The principals and token ids of a named issuer begin with `NAME:`. The main issuer and API keys have no prefix, and
 * their principals may not begin with the prefix of a named issuer.
 */
export interface Issuer extends IssuerConfig {
  /** Undefined for the main issuer. */
  readonly name: string | undefined;
  /** The names with which its principals may not begin. */
  readonly reservedNames: readonly string[];
}

export function mainIssuerOf(config: GatewayConfig['auth']): Issuer {
  return { ...config, name: undefined, reservedNames: Object.keys(config.issuers) };
}

/** Returns all issuers by their `iss`. */
export function issuersOf(config: GatewayConfig['auth']): ReadonlyMap<string, Issuer> {
  const named = Object.entries(config.issuers).map(([name, rules]): Issuer => ({ ...rules, name, reservedNames: [] }));
  return new Map([mainIssuerOf(config), ...named].map((issuer) => [issuer.issuer, issuer]));
}

/** Returns a subject or a `jti` in the form that is unique among all issuers. */
export function qualified(id: string, { name }: Issuer): string {
  return name === undefined ? id : `${name}:${id}`;
}

/** Returns why `subject` cannot be used, if it looks like a principal of one of these issuers. */
export function reservedSubjectReason(subject: string, issuerNames: readonly string[]): string | undefined {
  const name = issuerNames.find((one) => subject.startsWith(`${one}:`));
  return name && `its subject begins with "${name}:", which is reserved for the principals of that issuer`;
}
