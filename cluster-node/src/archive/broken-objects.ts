import type { Segment } from '../log/segment.ts';
import { largeNameAt, sharedNameAt } from '../store/archive-blocks.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { keysUnder, metaKey } from '../store/keys.ts';
import type { LogStore } from '../store/log-store.ts';

const prefix = metaKey('archive broken ');
const all = keysUnder(prefix);
/** The most suspects that are kept in memory. A dropped suspect is reported again by the next read. */
const maxSuspects = 1_024;

/**
 * The objects of the archive that are *broken*: corrupted, unreadable, or without bodies that this node has removed.
 * They are in `meta` as `"archive broken " · name`. Such a note also stands for the writes and erasures that the node
 * still owes the object. Reads only report *suspects*, which `ObjectRepairer` examines.
 */
export class BrokenObjects {
  /** Called for each new suspect. */
  onSuspect: () => void = () => undefined;
  readonly #store: Pick<LogStore, 'flushed' | 'maintain'>;
  /** For each suspect, whether it is certainly broken. After a failed request, the whole archive may just be down. */
  readonly #suspects = new Map<string, boolean>();
  #count = 0;

  constructor(store: Pick<LogStore, 'flushed' | 'maintain'>) {
    this.#store = store;
    for (const _ of store.flushed.range('meta', all)) this.#count += 1;
  }

  get count(): number {
    return this.#count;
  }

  /** Whether the object is marked as broken, or a read has just found it broken. */
  has(name: string): boolean {
    return this.#suspects.get(name) === true || this.#isNoted(name);
  }

  /** Up to `limit` of the names of broken objects that follow `after`, in order. */
  names(limit: number, after = ''): string[] {
    const names: string[] = [];
    if (this.#count === 0) return names;
    for (const [key] of this.#store.flushed.range('meta', { ...all, from: keyOf(`${after}\0`) })) {
      if (names.push(Buffer.from(key.subarray(prefix.length)).toString()) === limit) break;
    }
    return names;
  }

  suspect(name: string, isCertain: boolean): void {
    if (this.has(name)) return;
    this.#suspects.set(name, isCertain);
    const [oldest] = this.#suspects.keys();
    if (this.#suspects.size > maxSuspects && oldest !== undefined) this.#suspects.delete(oldest);
    this.onSuspect();
  }

  get suspects(): string[] {
    return [...this.#suspects.keys()];
  }

  dropSuspect(name: string): void {
    this.#suspects.delete(name);
  }

  /** Adds or removes the note of an object. Returns whether that changed anything. */
  async set(name: string, isBroken: boolean): Promise<boolean> {
    if (this.#isNoted(name) === isBroken) return false;
    const key = keyOf(name);
    const isChanged = await this.#store.maintain((batch) => {
      if ((batch.get('meta', key) !== undefined) === isBroken) return false;
      if (isBroken) batch.put('meta', key, new Uint8Array(0));
      else batch.delete('meta', key);
      return true;
    });
    if (isChanged) this.#count += isBroken ? 1 : -1;
    return isChanged;
  }

  #isNoted(name: string): boolean {
    return this.#count > 0 && this.#store.flushed.get('meta', keyOf(name)) !== undefined;
  }
}

/** Whether an object that may have bodies of these segments is marked as broken. Throws `DataCorruption`. */
export function hasBrokenObject(reader: KeyValueReader, segments: readonly Segment[]): boolean {
  const [first] = reader.range('meta', all);
  if (first === undefined) return false;
  return segments
    .flatMap(({ origin, firstSeq }) => [sharedNameAt(reader, origin, firstSeq), largeNameAt(reader, origin, firstSeq)])
    .some((name) => name !== undefined && reader.get('meta', keyOf(name)) !== undefined);
}

function keyOf(name: string): Uint8Array {
  return Buffer.concat([prefix, Buffer.from(name)]);
}
