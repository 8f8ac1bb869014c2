/** Maximum number of recorded messages, so that a run of days fits into memory: about 100 bytes each. */
export const maxRemembered = 500_000;

/**
 * Messages that the cluster acknowledged: after the run, each must exist exactly once. Messages are identified by
 * idempotency key, not by id: when a node dies and the publish is retried at another node, both nodes may have accepted
 * the message, and then all nodes return one of the two ids.
 */
export class Published {
  readonly #keysByTopic = new Map<string, Set<string>>();
  /** The id of each topic's first message. Retention erases that message first. */
  readonly firstIds = new Map<string, string>();
  #count = 0;
  /** Acknowledged, but not recorded, because the limit was reached. */
  unwatched = 0;

  acknowledge(topic: string, idempotencyKey: string, id: string): void {
    this.firstIds.getOrInsert(topic, id);
    if (this.#count === maxRemembered) {
      this.unwatched++;
      return;
    }
    const keys = this.#keysByTopic.getOrInsertComputed(topic, () => new Set());
    if (keys.size !== keys.add(idempotencyKey).size) this.#count++;
  }

  get count(): number {
    return this.#count;
  }

  topics(): Iterable<readonly [topic: string, idempotencyKeys: ReadonlySet<string>]> {
    return this.#keysByTopic;
  }
}

/** A body that begins with its message's idempotency key and has about `length` characters. */
export function bodyOf(idempotencyKey: string, length = 0): string {
  return `${idempotencyKey} `.padEnd(length, 'grapes ');
}

/** Carries the idempotency key beside an application's own body, which has no field for the key. */
export const keyHeader = 'load-key';

/** Returns the idempotency key of a message of a run, and some other text for other messages. */
export function keyIn(body: unknown, headers: Readonly<Record<string, string>> | undefined): string {
  return headers?.[keyHeader] ?? (typeof body === 'string' ? body.slice(0, body.indexOf(' ')) : '');
}
