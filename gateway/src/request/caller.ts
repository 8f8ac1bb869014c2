import type { Identity } from '@grapevine/shared/identity/identity.ts';

/** What an issuer says about a principal (RFC 7519 section 4). */
export type Claims = Readonly<Record<string, unknown>>;

/** An authenticated caller. */
export interface Caller extends Identity {
  /** Scopes for the operator's own services. BFFs never get them. */
  readonly ownScopes?: readonly string[];
  /** The verified claims of its token. API keys have none. */
  readonly claims?: Claims;
  /** The only cell in which its credential is valid; undefined without cells. */
  readonly cell?: string | undefined;
}
