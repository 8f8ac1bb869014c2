import { documents } from './documents/documents.ts';
import type { Api, CallOptions } from './transport/api.ts';
import { requireValidDates } from './valid-dates.ts';

/** What to revoke: everything that a principal was issued so far, a whole token, or a token by its `jti`. */
export type RevocationTarget =
  | (Expiry & {
      readonly subject: string;
      /**
       * The current time by the clock of the tokens' issuer: tokens issued until then are revoked. Default: the current
       * time of a node. To ban the principal until `expiresAt`, pass that same time.
       */
      readonly issuedUntil?: Date;
    })
  | { readonly token: string }
  | (Expiry & { readonly tokenId: string });

interface Expiry {
  /** When the last of these tokens expires; in a year when absent. A token that lives longer becomes valid again. */
  readonly expiresAt?: Date;
}

/** Times are in ISO 8601. */
export interface Revocation {
  /** A session is revoked when its user signs out. */
  readonly kind: 'PRINCIPAL' | 'TOKEN' | 'SESSION';
  /** The principal, or the id or digest of the token or session. */
  readonly id: string;
  /** If a principal is revoked: its credentials that were issued after this time are valid. */
  readonly issuedUntil: string | null;
  readonly expiresAt: string;
  /** The principal who revoked. */
  readonly author: string;
  readonly createdAt: string;
}

export interface Revoked {
  readonly revocation: Revocation;
  /** Nodes that have the revocation on disk. */
  readonly heldBy: number;
}

export interface RevocationList {
  /** The newest 100. */
  readonly items: readonly Revocation[];
  readonly total: number;
}

export async function revoke(api: Api, target: RevocationTarget, options: CallOptions): Promise<Revoked> {
  requireValidDates(target);
  return (await api.graphql<{ revoke: Revoked }>(documents.revoke, target, options)).revoke;
}

export async function listRevocations(api: Api, id: string | undefined, options: CallOptions): Promise<RevocationList> {
  return (await api.graphql<{ revocations: RevocationList }>(documents.revocations, { id }, options)).revocations;
}
