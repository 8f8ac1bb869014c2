import type { ListEntry, RelayedSignal, RelayUpdate } from '@grapevine/shared/contracts/cluster/relay.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/**
 * The most changes in one update. A long list takes several updates, so that it blocks neither the BFF nor the node.
 */
const maxChanges = 200;
/**
 * Characters of the signals that wait for the next update: bounds the memory for a slow node, and the size of a
 * request.
 */
const maxWaitingCharacters = 2 * 1024 * 1024;
/** The characters that a signal takes in addition to its topic, author and body. */
const signalOverhead = 64;
/**
 * After so many failures in a row, the node has dropped its copy of the list, so the changes for that copy need not be
 * kept.
 */
const maxFailures = 4;

export interface LinkPorts {
  /** The BFF's list, by key. */
  readonly entries: ReadonlyMap<number, ListEntry>;
  /** Returns a number that no copy of this BFF's list has had. */
  newCopy(): number;
  /** Sends an update. Returns whether the node has the copy of the list that the update belongs to. */
  send(update: Omit<RelayUpdate, 'source'>): Promise<boolean>;
  /** Called when `state` has changed. */
  onState(): void;
}

/**
 * Keeps one node's copy of a BFF's list up to date, and sends signals to that node. One request is open at a time;
 * changes and signals that arrive meanwhile share the next request.
 */
export class RelayLink {
  readonly #ports: LinkPorts;
  #state: 'new' | 'working' | 'failed' = 'new';
  #failures = 0;
  #copy = 0;
  #seq = 0;
  /** Keys of entries that were added or removed since the node last confirmed them. */
  #changed = new Set<number>();
  #signals: RelayedSignal[] = [];
  #signalCharacters = 0;
  /** The outcome of the next request, if another request is needed. */
  #next: PromiseWithResolvers<void> | undefined;
  #isSending = false;

  constructor(ports: LinkPorts) {
    this.#ports = ports;
    this.#startCopy();
  }

  get state(): 'new' | 'working' | 'failed' {
    return this.#state;
  }

  /** Records that an entry was added or removed. */
  change(key: number): void {
    this.#changed.add(key);
  }

  /** Sends a signal, at most once. Settles like `flush`. */
  signal(signal: RelayedSignal): Promise<void> {
    const characters = signal.topic.length + signal.author.length + signal.body.length + signalOverhead;
    if (this.#signalCharacters + characters > maxWaitingCharacters) {
      return Promise.reject(new GrapevineError('OVERLOADED', 'Too many signals wait for the node.'));
    }
    this.#signalCharacters += characters;
    this.#signals.push(signal);
    return this.flush();
  }

  /**
   * Sends an update, which also renews the copy. Resolves when the node has responded. Callers may ignore the outcome.
   */
  flush(): Promise<void> {
    if (this.#next === undefined) {
      this.#next = Promise.withResolvers();
      this.#next.promise.catch(() => undefined);
    }
    const { promise } = this.#next;
    if (!this.#isSending) void this.#sendAll();
    return promise;
  }

  /** Marks the node as failed until it responds to an update. */
  fail(): void {
    this.#enter('failed');
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    for (let next = this.#next; next !== undefined; next = this.#next) {
      this.#next = undefined;
      await this.#sendOne().then(next.resolve, next.reject);
      if (this.#state === 'working' && this.#changed.size > 0) void this.flush();
    }
    this.#isSending = false;
  }

  async #sendOne(): Promise<void> {
    const { entries } = this.#ports;
    const keys = this.#changed.values().take(maxChanges).toArray();
    for (const key of keys) this.#changed.delete(key);
    const added = keys.flatMap((key) => entries.get(key) ?? []);
    const removed = keys.filter((key) => !entries.has(key));
    const signals = this.#signals;
    this.#signals = [];
    this.#signalCharacters = 0;
    try {
      const hasCopy = await this.#ports.send({ copy: this.#copy, seq: this.#seq++, added, removed, signals });
      if (!hasCopy) this.#startCopy();
      this.#failures = 0;
      this.#enter('working');
    } catch (error) {
      for (const key of keys) this.#changed.add(key);
      if (++this.#failures >= maxFailures) this.#startCopy();
      this.#enter('failed');
      throw error;
    }
  }

  /** Starts a new copy of the whole list at the node. An earlier copy that the node still has expires by itself. */
  #startCopy(): void {
    this.#copy = this.#ports.newCopy();
    this.#seq = 0;
    this.#changed = new Set(this.#ports.entries.keys());
  }

  #enter(state: 'working' | 'failed'): void {
    if (this.#state === state) return;
    this.#state = state;
    this.#ports.onState();
  }
}
