import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Claims } from '../request/caller.ts';
import { claimAt, textOf } from './claims.ts';
import { normalClaim } from './normal-claim.ts';

/** Characters of an unknown value that an error repeats. */
const shownLength = 64;

/**
 * Says to which cell a credential belongs. The credential is valid only in that cell, and is subject to that cell's
 * revocations.
 */
export class CellAssignment {
  /** Equal for configurations that assign credentials to the same cells. */
  readonly id: string;
  readonly #claim: string;
  readonly #byValue = new Map<string, string>();
  readonly #byIssuer = new Map<string | undefined, string>();
  readonly #default: string | undefined;

  /** Returns undefined for a gateway without cells. */
  static of(config: Pick<GatewayConfig, 'cells' | 'cellClaim'>): CellAssignment | undefined {
    return Object.keys(config.cells).length === 0 ? undefined : new CellAssignment(config);
  }

  private constructor({ cells, cellClaim }: Pick<GatewayConfig, 'cells' | 'cellClaim'>) {
    this.#claim = cellClaim;
    for (const [name, { claimValues, issuers }] of Object.entries(cells)) {
      for (const value of [name, ...claimValues]) this.#byValue.set(value, name);
      for (const issuer of issuers) this.#byIssuer.set(issuer, name);
    }
    this.#default = Object.keys(cells).find((name) => cells[name]?.default);
    this.id = JSON.stringify([cellClaim, [...this.#byValue], [...this.#byIssuer], this.#default]);
  }

  /** Whether the cell exists, and `tenant` still maps to that cell. */
  has(cell: string, tenant = cell): boolean {
    return this.#byValue.get(tenant) === cell;
  }

  /**
   * Returns the value of the claim by which `ofClaims` has found a cell; undefined if the issuer or the default
   * decided.
   */
  tenantOf(claims: Claims, issuer: string | undefined): string | undefined {
    const value = this.#byIssuer.has(issuer) ? undefined : claimAt(claims, this.#claim);
    return value === undefined ? undefined : normalClaim(String(value));
  }

  /** Returns the cell of verified claims. `issuer` is undefined for the main issuer. Throws `UNKNOWN_CELL`. */
  ofClaims(claims: Claims, issuer: string | undefined): string {
    return (
      this.#byIssuer.get(issuer) ?? this.#cellFor(claimAt(claims, this.#claim), `The token's claim ${this.#claim}`)
    );
  }

  /** Returns the cell of an API key whose entry has this `cell`. Throws `UNKNOWN_CELL`. */
  ofApiKey(cell: string | undefined): string {
    return this.#cellFor(cell, "The API key's cell");
  }

  /** An unknown value never leads to the default cell: the value's tenant may have been moved or removed. */
  #cellFor(value: unknown, source: string): string {
    if (value === undefined) {
      if (this.#default !== undefined) return this.#default;
      throw new GrapevineError('UNKNOWN_CELL', `${source} is missing, and this gateway has no default cell.`);
    }
    const text = typeof value === 'boolean' ? undefined : textOf(value);
    const cell = text === undefined ? undefined : this.#byValue.get(text);
    if (cell !== undefined) return cell;
    if (text === undefined && typeof value === 'number') {
      throw new GrapevineError('UNKNOWN_CELL', `${source} is a number that JSON rounds; send it as a string.`);
    }
    const found = JSON.stringify(value).slice(0, shownLength);
    throw new GrapevineError('UNKNOWN_CELL', `${source} is ${found}, which stands for no cell of this gateway.`);
  }
}
