import type { Identity } from '@grapevine/shared/identity/identity.ts';

/** What an issuer says about a principal (RFC 7519 section 4). */
export type Claims = Readonly<Record<string, unknown>>;

/** An authenticated caller. */
export interface Caller extends Identity {
  /** Scopes for the operator's own services. BFFs never get these scopes. */
  readonly ownScopes?: readonly string[];
  /** The verified claims of the caller's token. API keys have no claims. */
  readonly claims?: Claims;
  /** The only cell in which the caller's credential is valid; undefined without cells. */
  readonly cell?: string | undefined;
}
