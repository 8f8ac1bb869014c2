import { schemasTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { type SchemaChange, schemaChangeIn } from './schema-record.ts';

/** A version of a schema, and its record in the logs. */
export interface SchemaVersion extends SchemaChange, Pick<LocalEntry, 'origin' | 'seq' | 'hlc' | 'author'> {}

/**
 * The current schema of each topic pattern, derived from the records in the logs. The highest version is the current
 * schema. If two nodes accepted the same version at the same time, the later record counts, so all nodes agree,
 * whatever the order in which records arrive.
 */
export class TopicSchemas {
  /** By pattern. Removed schemas stay here, because a later schema for the pattern continues their version numbers. */
  readonly #newest = new Map<string, SchemaVersion>();
  /** The newest version of each schema that was not removed. */
  readonly #current = new Map<string, SchemaVersion>();
  /** Lengths of the prefixes in `#current`, longest first. */
  #prefixLengths: readonly number[] = [];
  #onChange: () => void = () => undefined;

  /** Sets the function that is called after schemas have changed. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** All current schemas, in byte order of their patterns. */
  all(): readonly SchemaVersion[] {
    return [...this.#current.values()].sort((a, b) => (a.pattern < b.pattern ? -1 : 1));
  }

  get size(): number {
    return this.#current.size;
  }

  /** The newest version for exactly this pattern. Its schema is absent if it was removed. */
  newest(pattern: string): SchemaVersion | undefined {
    return this.#newest.get(pattern);
  }

  /**
   * The schema that applies to a topic: the schema for the topic's name, otherwise the schema for the longest prefix.
   */
  of(topic: string): SchemaVersion | undefined {
    if (this.#current.size === 0) return undefined;
    const own = this.#current.get(topic);
    if (own !== undefined) return own;
    for (const length of this.#prefixLengths) {
      const found = length > topic.length ? undefined : this.#current.get(`${topic.slice(0, length)}*`);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Replaces everything by what these entries contain. */
  load(entries: Iterable<LocalEntry>): void {
    this.#newest.clear();
    for (const entry of entries) this.#add(entry);
    this.#changed();
  }

  committed({ entries }: Pick<CheckedSegment, 'entries'>): void {
    if (!entries.some((entry) => entry?.topic === schemasTopic)) return;
    for (const entry of entries) if (entry !== undefined) this.#add(entry);
    this.#changed();
  }

  #add(entry: LocalEntry): void {
    const change = schemaChangeIn(entry);
    if (change === undefined) return;
    const { origin, seq, hlc, author } = entry;
    const found = { ...change, origin, seq, hlc, author };
    const known = this.#newest.get(change.pattern);
    if (known === undefined || isLater(found, known)) this.#newest.set(change.pattern, found);
  }

  #changed(): void {
    this.#current.clear();
    for (const [pattern, one] of this.#newest) if (one.schema !== undefined) this.#current.set(pattern, one);
    const prefixes = [...this.#current.keys()].filter((pattern) => pattern.endsWith('*'));
    this.#prefixLengths = [...new Set(prefixes.map((pattern) => pattern.length - 1))].sort((a, b) => b - a);
    this.#onChange();
  }
}

function isLater(a: SchemaVersion, b: SchemaVersion): boolean {
  if (a.version !== b.version) return a.version > b.version;
  if (a.hlc !== b.hlc) return a.hlc > b.hlc;
  return a.origin === b.origin ? a.seq > b.seq : a.origin > b.origin;
}
