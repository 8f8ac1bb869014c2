import { type ClaimsConfig, claims as claimsSchema } from '@grapevine/shared/config/claims-schema.ts';

/** What the tokens of one issuer must contain, and what they grant. */
export interface IssuerRules {
  /** Expected `iss`. */
  readonly issuer: string;
  /** Expected `aud`, or several of which a token needs one. Without it, only tokens that have none are accepted. */
  readonly audience?: string | readonly string[] | undefined;
  /** True when absent. */
  readonly requireAudience?: boolean;
  /** True when absent. */
  readonly requireKeyId?: boolean;
  /** The claims that contain principal and scopes; those of our own tokens when absent. */
  readonly claims?: ClaimsConfig;
}

/** The main issuer, and further ones by name. */
export interface IssuersConfig extends IssuerRules {
  readonly issuers?: Readonly<Record<string, IssuerRules>>;
}

/**
 * The principals and token ids of a named issuer begin with `NAME:`. Those of the main issuer and of API keys have no
 * prefix, and their principals may not begin with one.
 */
export interface Issuer extends IssuerRules {
  /** Undefined for the main issuer. */
  readonly name: string | undefined;
  readonly claims: ClaimsConfig;
  /** The names with which its principals may not begin. */
  readonly reservedNames: readonly string[];
}

const ownClaims = claimsSchema.parse(undefined);

export function mainIssuerOf(config: IssuersConfig): Issuer {
  return { claims: ownClaims, ...config, name: undefined, reservedNames: Object.keys(config.issuers ?? {}) };
}

/** Returns all issuers by their `iss`. */
export function issuersOf(config: IssuersConfig): ReadonlyMap<string, Issuer> {
  const named = Object.entries(config.issuers ?? {}).map(
    ([name, rules]): Issuer => ({ claims: ownClaims, ...rules, name, reservedNames: [] }),
  );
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
