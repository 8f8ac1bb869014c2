import { ByteReader, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { everything, ordinalKey, originKey } from '../keys.ts';

/** The range of a two-byte ordinal. Each origin whose log this node has ever stored takes one ordinal. */
export const maxOrigins = 0x1_0000;

/**
 * The ordinals of all origins, in memory: the table `origins` can only be searched by ordinal. An origin takes about
 * 100 bytes.
 */
export class Ordinals {
  readonly #byOrigin = new Map<string, number>();
  #next = 0;

  load(reader: KeyValueReader): void {
    this.#byOrigin.clear();
    this.#next = 0;
    for (const [key, origin] of reader.range('origins', everything)) {
      const ordinal = new ByteReader(key).u16();
      this.#byOrigin.set(toHex(origin), ordinal);
      this.#next = ordinal + 1;
    }
  }

  /**
   * Returns the ordinal of a log that has no head. The ordinal is new, unless the whole log was removed to adopt
   * another branch. Throws `UNAVAILABLE` if no ordinal is left for a new origin.
   */
  assign(batch: Batch, origin: string): number {
    const known = this.#byOrigin.get(origin);
    if (known !== undefined) return known;
    const ordinal = this.#next;
    if (ordinal === maxOrigins) {
      throw new GrapevineError('UNAVAILABLE', `The store has reached its limit of ${maxOrigins} origins.`);
    }
    batch.put('origins', ordinalKey(ordinal), originKey(origin));
    this.#byOrigin.set(origin, ordinal);
    this.#next = ordinal + 1;
    return ordinal;
  }
}
