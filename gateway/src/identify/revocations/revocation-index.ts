import { isObsolete, type Revocation } from '@grapevine/shared/contracts/edge/revocation.ts';
import type { Revocable } from '../../request/credential.ts';
import type { Revocations } from './revocations.ts';

/** Revocations from the log, by what they revoke. Revocations can be added in any order, and repeatedly. */
export class RevocationIndex implements Revocations {
  /** Tokens and sessions. */
  readonly #tokens = new Map<string, Revocation>();
  readonly #principals = new Map<string, Revocation>();

  get size(): number {
    return this.#tokens.size + this.#principals.size;
  }

  /** A credential that does not say when it was issued is treated as older than every revocation. */
  covers({ subject, tokenId, tokenDigest, issuedAtMs = 0 }: Revocable): boolean {
    if (this.size === 0) return false;
    const issuedUntilMs = this.#principals.get(subject)?.issuedUntilMs;
    return (
      (issuedUntilMs !== undefined && issuedAtMs <= issuedUntilMs) ||
      (tokenId !== undefined && this.#tokens.has(tokenId)) ||
      (tokenDigest !== undefined && this.#tokens.has(tokenDigest))
    );
  }

  /** Returns whether the index may now cover more credentials. */
  add(revocation: Revocation): boolean {
    const { kind, id, issuedUntilMs = 0, expiresMs } = revocation;
    const byId = kind === 'principal' ? this.#principals : this.#tokens;
    const known = byId.get(id);
    const knownUntilMs = known?.issuedUntilMs ?? 0;
    byId.set(id, {
      kind,
      id,
      issuedUntilMs: Math.max(issuedUntilMs, knownUntilMs),
      expiresMs: Math.max(expiresMs, known?.expiresMs ?? 0),
    });
    return known === undefined || issuedUntilMs > knownUntilMs;
  }

  dropObsolete(nowMs: number): void {
    for (const byId of [this.#tokens, this.#principals]) {
      for (const [id, revocation] of byId) if (isObsolete(revocation, nowMs)) byId.delete(id);
    }
  }
}
