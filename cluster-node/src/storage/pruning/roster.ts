import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { noteKey, notesUnder } from '../notes/pruning-notes.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import type { LogStore } from '../store/log-store.ts';

const prefix = noteKey('member ');

export interface RosterParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  /** The names of the other members that gossip lists now, dead ones too. */
  readonly listed: () => readonly string[];
  readonly forgetAfterMs: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/**
 * The other members that have not been forgotten. Their names are stored, because gossip does not tell a node that has
 * restarted about members that are dead or cut off.
 */
export class Roster {
  readonly #parts: RosterParts;
  /** The members from before the start that gossip has not listed since. */
  readonly #unheard: Set<string>;
  readonly #forgetAtMs: number;

  constructor(parts: RosterParts) {
    this.#parts = parts;
    this.#unheard = storedNames(parts.store.flushed);
    this.#forgetAtMs = parts.clock.monotonicMs() + parts.forgetAfterMs;
  }

  get isEmpty(): boolean {
    return this.#unheard.size === 0 && this.#parts.listed().length === 0;
  }

  async names(): Promise<string[]> {
    const { store, listed, clock } = this.#parts;
    if (clock.monotonicMs() >= this.#forgetAtMs) this.#unheard.clear();
    for (const name of listed()) this.#unheard.delete(name);
    const names = new Set([...listed(), ...this.#unheard]);
    if (names.symmetricDifference(storedNames(store.flushed)).size > 0) {
      await store.maintain((batch) => {
        batch.deleteRange('meta', notesUnder(prefix));
        for (const name of names) batch.put('meta', noteKey(`member ${name}`), new Uint8Array(0));
      });
    }
    return [...names];
  }
}

function storedNames(reader: KeyValueReader): Set<string> {
  const notes = reader.range('meta', notesUnder(prefix));
  return new Set(Array.from(notes, ([key]) => new TextDecoder().decode(key.subarray(prefix.length))));
}
