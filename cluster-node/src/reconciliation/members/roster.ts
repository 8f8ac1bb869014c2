import { isDeepStrictEqual } from 'node:util';
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { isMajority } from '../../replication/core/members/majority.ts';
import type { Membership } from '../../replication/core/members/membership.ts';
import { noteKey } from '../../store/erasure-notes/pruning-notes.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { keysUnder } from '../../store/keys.ts';
import type { LogStore } from '../../store/log-store.ts';

const prefix = noteKey('member ');

export interface RosterParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly membership: Pick<Membership, 'records' | 'reachable' | 'forgotten'>;
  readonly forgetAfterMs: number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/**
 * The other members that must be asked before anything is destroyed permanently. Their names are stored, because gossip
 * does not tell a node that has restarted about members that are dead or cut off.
 *
 * A member leaves the roster when an operator forgets it. A member also leaves once gossip has dropped it, but only on
 * a node that reaches a majority. Otherwise a node that is cut off would take itself for the whole cluster.
 */
export class Roster {
  readonly #parts: RosterParts;
  /** The last known origin of each member, by name. */
  #origins: Map<string, string>;
  /** The members from before the start that gossip has not listed since. They stay until `#forgetAtMs`. */
  readonly #unheard: Set<string>;
  readonly #forgetAtMs: number;

  constructor(parts: RosterParts) {
    this.#parts = parts;
    this.#origins = stored(parts.store.flushed);
    this.#unheard = new Set(this.#origins.keys());
    this.#forgetAtMs = parts.clock.monotonicMs() + parts.forgetAfterMs;
  }

  /** The members as of the last `update`, plus the members that gossip has found since. */
  get names(): string[] {
    return [...new Set([...this.#origins.keys(), ...this.#listed().keys()])];
  }

  /** Undefined if the member is not on the roster. */
  originOf(name: string): string | undefined {
    return this.#origins.get(name);
  }

  /** Applies what gossip knows now. */
  update(): void {
    const { membership, clock } = this.#parts;
    const listed = this.#listed();
    if (clock.monotonicMs() >= this.#forgetAtMs) this.#unheard.clear();
    for (const name of listed.keys()) this.#unheard.delete(name);
    for (const { name } of membership.forgotten()) this.forget(name);
    this.#origins = new Map([...this.#origins, ...listed]);
    if (!isMajority(membership.reachable().length + 1, this.#origins.size + 1)) return;
    for (const name of this.#origins.keys()) if (!listed.has(name) && !this.#unheard.has(name)) this.forget(name);
  }

  /** If gossip still lists the member, the next `update` adds it again. */
  forget(name: string): void {
    this.#origins.delete(name);
    this.#unheard.delete(name);
  }

  /** Stores the roster if it has changed. */
  async save(): Promise<void> {
    const { store } = this.#parts;
    if (isDeepStrictEqual(this.#origins, stored(store.flushed))) return;
    await store.maintain((batch) => {
      batch.deleteRange('meta', keysUnder(prefix));
      for (const [name, origin] of this.#origins) batch.put('meta', noteKey(`member ${name}`), fromHex(origin));
    });
  }

  /** The other members that gossip lists now, including dead members. */
  #listed(): Map<string, string> {
    const [, ...others] = this.#parts.membership.records();
    return new Map(others.map(({ name, origin }) => [name, origin]));
  }
}

/** Release 0.4.0 stored only names. Such a member gets an origin of zeros. */
function stored(reader: KeyValueReader): Map<string, string> {
  const notes = Array.from(reader.range('meta', keysUnder(prefix)), ([key, origin]): [string, string] => [
    new TextDecoder().decode(key.subarray(prefix.length)),
    toHex(origin.length === originLength ? origin : new Uint8Array(originLength)),
  ]);
  return new Map(notes);
}
