import type { StoredEntry } from '@grapevine/cluster-node/views/stored-entry.ts';
import type { Views } from '@grapevine/cluster-node/views/views.ts';
import { covers, isClosing, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { shownMessage } from './set-full.ts';
import { SafetyViolation } from './violation.ts';

/** Small, so that a reader stops in the middle of segments. */
const pageSize = 7;
/** Far more pages than any run needs. */
const maxPages = 10_000;

/** A message that a reader published. */
export interface OwnMessage {
  readonly id: string;
  readonly name: string;
  readonly origin: string;
  readonly seq: number;
  /** When it was first published, or earlier; in simulated milliseconds. */
  readonly sinceMs: number;
}

/**
 * A client that follows all messages by token, at any node. It must get each message once, however late some arrive,
 * and see its own publishes immediately.
 */
export class Reader {
  readonly name: string;
  /** Where it continues: the latest token that `since` returned. */
  #place: Vector = new Map();
  /** The same with an entry for each log. */
  #reached: Vector = new Map();
  /** Tokens of its own publishes: it does not read at a node that does not cover them. */
  #required: Vector = new Map();
  /** Ids that it has seen. */
  readonly #seen = new Set<string>();
  /** Names of messages that it has seen. A message has several ids if two nodes accepted its idempotency key. */
  readonly #names = new Set<string>();
  readonly #own: OwnMessage[] = [];

  constructor(name: string) {
    this.name = name;
  }

  /** Records that one of its own publishes was acknowledged. */
  published(messages: readonly OwnMessage[], token: Vector): void {
    this.#own.push(...messages);
    this.#required = merged(this.#required, token);
  }

  /**
   * Reads at a node until nothing is left; false when the node cannot tell yet what this reader must see. `mayMiss`
   * returns whether a message may have been lost at the position where the reader was before.
   */
  follow(views: Views, where: string, mayMiss: (message: OwnMessage) => boolean): boolean {
    if (!covers(views.expand(views.vector()), this.#required)) return false;
    // The node does not know yet which logs the token names together.
    if (views.expand(this.#place).keys().some(isClosing)) return false;
    for (let page = 0; page < maxPages; page++) {
      const { items, vector, more } = views.since(this.#place, new Set(), pageSize);
      for (const item of items) this.#see(item, where);
      const reached = views.expand(vector);
      if (!covers(reached, this.#reached)) throw new SafetyViolation('C8', `${where} took ${this.name} back`);
      this.#place = vector;
      this.#reached = reached;
      if (!more) break;
    }
    const missed = this.#own.find(
      (message) => views.message(message.id) !== undefined && !this.#names.has(message.name) && !mayMiss(message),
    );
    if (missed !== undefined) {
      throw new SafetyViolation('C8', `${where} did not return ${missed.name} to ${this.name}, its publisher`);
    }
    return true;
  }

  /**
   * Stops waiting for messages that were lost with their disks. `left` returns how many entries of an origin remain.
   * `isLost` returns whether a closing in a vector was lost. No node then knows what this reader has, so it starts from
   * the beginning.
   */
  giveUp(left: (origin: string) => number, isLost: (closing: string, size: number) => boolean): void {
    if ([...this.#place].some(([origin, size]) => isClosing(origin) && isLost(origin, size))) {
      this.#place = new Map();
      this.#reached = new Map();
      this.#seen.clear();
    }
    this.#required = new Map(Array.from(this.#required, ([origin, size]) => [origin, Math.min(size, left(origin))]));
  }

  /** Whether it saw a message, by name. */
  saw(name: string): boolean {
    return this.#names.has(name);
  }

  #see(item: StoredEntry, where: string): void {
    const { id, entry } = item;
    const { origin, seq } = entry;
    if (this.#seen.has(id)) throw new SafetyViolation('C8', `${where} showed ${origin}:${seq} to ${this.name} again`);
    const reached = this.#reached.get(origin) ?? 0;
    if (seq < reached) {
      throw new SafetyViolation(
        'C8',
        `${where} showed ${origin}:${seq} to ${this.name}, which was already at ${reached}`,
      );
    }
    this.#seen.add(id);
    this.#names.add(shownMessage(item).name);
  }
}

function merged(a: Vector, b: Vector): Vector {
  const sizes = new Map(a);
  for (const [origin, size] of b) sizes.set(origin, Math.max(size, sizes.get(origin) ?? 0));
  return sizes;
}
