import type { StoredEntry } from '@grapevine/cluster-node/views/stored-entry.ts';
import { SafetyViolation } from './violation.ts';

const decoder = new TextDecoder();

/** A message as a read returns it. */
export interface ShownMessage {
  readonly name: string;
  readonly origin: string;
  readonly seq: number;
}

/** The history of one message. */
interface Element {
  /** The node of the latest read that returned it. */
  place: Pick<ShownMessage, 'origin' | 'seq'>;
  /** When it was acknowledged, or first seen if that was earlier. */
  knownMs: number;
  lastPresentMs: number;
  lastAbsentMs: number;
}

/** Counts of elements by outcome: each has one of the first four. The slowest is in milliseconds. */
export interface SetFullCounts {
  /** Returned by every read from some time on. */
  readonly stable: number;
  /** Stable elements that a read missed after their acknowledgement, at a node that was behind. */
  readonly stale: number;
  readonly lost: number;
  /** Acknowledged, but not followed by any read. */
  readonly neverRead: number;
  /** Longest time from an acknowledgement to the last read without the element. */
  readonly stalestMs: number;
}

/**
 * Jepsen's set-full: clients add elements, others read the whole set now and then, at any node. An element may take
 * time to appear everywhere. Once acknowledged it must not be lost, and no read may return it twice or return an
 * unknown element.
 */
export class SetFull {
  readonly #elements = new Map<string, Element>();
  readonly #added = new Set<string>();

  /** Records that a client starts to add an element. */
  invoked(name: string): void {
    this.#added.add(name);
  }

  acknowledged(message: ShownMessage, nowMs: number): void {
    this.#known(message, nowMs);
  }

  /** Records a read of the whole set. `where` names the node. */
  read(messages: readonly ShownMessage[], nowMs: number, where: string): void {
    const present = new Set<string>();
    for (const message of messages) {
      const { name } = message;
      if (!this.#added.has(name))
        throw new SafetyViolation('C7', `${where} showed message ${name}, which no client sent`);
      if (present.has(name)) throw new SafetyViolation('C7', `${where} showed message ${name} twice`);
      present.add(name);
      this.#known(message, nowMs);
    }
    for (const [name, element] of this.#elements) {
      if (present.has(name)) element.lastPresentMs = nowMs;
      else element.lastAbsentMs = nowMs;
    }
  }

  /**
   * Evaluates the history after the last reads. `isGone` returns whether an element was erased or lost with its disks.
   */
  check(isGone: (name: string, place: Pick<ShownMessage, 'origin' | 'seq'>) => boolean): SetFullCounts {
    let [stable, stale, lost, neverRead, stalestMs] = [0, 0, 0, 0, 0];
    for (const [name, { place, knownMs, lastPresentMs, lastAbsentMs }] of this.#elements) {
      if (lastPresentMs < 0 && lastAbsentMs < knownMs) {
        neverRead++;
      } else if (lastPresentMs > lastAbsentMs) {
        stable++;
        if (lastAbsentMs > knownMs) stale++;
        stalestMs = Math.max(stalestMs, lastAbsentMs - knownMs);
      } else if (isGone(name, place)) {
        lost++;
      } else {
        throw new SafetyViolation(
          'C5',
          `message ${name}, known since ${knownMs} ms, is missing since ${lastAbsentMs} ms`,
        );
      }
    }
    return { stable, stale, lost, neverRead, stalestMs };
  }

  #known({ name, origin, seq }: ShownMessage, nowMs: number): void {
    const place = { origin, seq };
    const element = this.#elements.get(name);
    if (element === undefined) {
      this.#elements.set(name, { place, knownMs: nowMs, lastPresentMs: -1, lastAbsentMs: -1 });
    } else {
      element.place = place;
    }
  }
}

/** The name of a message, with which its body begins. */
export function shownMessage({ entry: { origin, seq, body } }: StoredEntry): ShownMessage {
  return { name: decoder.decode(body).replace(/\.*$/, ''), origin, seq };
}
