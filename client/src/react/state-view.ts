import type { Grapevine, Message, StateSnapshot, UnsentMessage } from '../connect.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import { type WaitingMessage, writeHeader } from './message-list.ts';
import { revived } from './revived.ts';
import { ShownWrites } from './shown-writes.ts';
import type { Model, ModelHost } from './store.ts';
import type { Stores } from './stores.ts';

/** The newest message of a key. */
export interface StateMessage<Body = unknown> extends Message<Body> {
  /**
   * True for a write of this client that is not stored yet. Its `id` and `createdAt` are provisional, and its `author`
   * is empty until one of this client's writes has arrived.
   */
  readonly isWaiting?: boolean;
}

export interface StateValue<Body> {
  readonly state: ReadonlyMap<string, StateMessage<Body>> | undefined;
  readonly refused: readonly WaitingMessage<Body>[];
}

/** Keeps the state of a topic up to date, and shows the waiting writes in it. */
export class StateView<Body> implements Model<StateValue<Body>> {
  readonly #client: Grapevine;
  readonly #topic: string;
  readonly #host: ModelHost;
  readonly #writes: ShownWrites<Body>;
  /** Caches the provisional message of each waiting write, so that React gets the same object in every render. */
  readonly #provisional = new WeakMap<UnsentMessage<Body>, StateMessage<Body>>();
  /** The initial state, if one was given. Only the first call of `follow` continues from it. */
  #snapshot: StateSnapshot<Body> | undefined;
  #stored: ReadonlyMap<string, Message<Body>> | undefined;
  /** This client's principal and the prefix of its keys, as learned from the last write that arrived. */
  #author = '';
  #keyPrefix = '';

  constructor({ client, writes }: Stores, topic: string, host: ModelHost, initial: StateSnapshot<Body> | undefined) {
    this.#client = client;
    this.#topic = topic;
    this.#host = host;
    this.#snapshot = initial && { ...initial, messages: initial.messages.map(revived) };
    this.#stored = initial && initialState(initial).state;
    const hasArrived = (write: UnsentMessage<Body>) => isCopyOf(write, this.#stored?.get(this.#storedKey(write)));
    const mayArrive = (write: UnsentMessage<Body>) => this.#isNewest(write);
    this.#writes = new ShownWrites({ writes, topic, hasArrived, mayArrive }, host);
  }

  async follow(signal: AbortSignal): Promise<void> {
    const snapshot = this.#snapshot;
    this.#snapshot = undefined;
    const state = await keepTrying(() => this.#client.state<Body>(this.#topic, { snapshot, signal }), signal);
    if (signal.aborted) return;
    this.#stored = state.messages;
    for (const message of state.messages.values()) this.#recordArrival(message);
    if (snapshot === undefined) this.#host.changed();
    for await (const message of state.changes({ signal })) {
      this.#recordArrival(message);
      this.#host.changed();
    }
  }

  value(): StateValue<Body> {
    const { unsent, refused } = this.#writes;
    if (this.#stored === undefined) return { state: undefined, refused };
    // A message that returns after an erasure, or arrives late, belongs before newer messages.
    const stored = [...this.#stored].sort(([, a], [, b]) => +a.createdAt - +b.createdAt);
    const state = new Map<string, StateMessage<Body>>(stored);
    for (const write of unsent) {
      const key = this.#storedKey(write);
      state.delete(key);
      if (!write.endsKey) state.set(key, this.#provisionalOf(write, key));
    }
    return { state, refused };
  }

  #recordArrival(message: Message<Body>): void {
    const written = this.#writes.recordArrival(message)?.key;
    if (written === undefined) return;
    this.#author = message.author;
    if (!isUserKey(written)) this.#keyPrefix = message.key?.slice(0, -written.length) ?? '';
  }

  /** The key under which a write is expected. An end user's `card` is stored as `~ada~card`, unless keys are shared. */
  #storedKey({ key = '' }: UnsentMessage<Body>): string {
    return isUserKey(key) ? key : this.#keyPrefix + key;
  }

  #provisionalOf(write: UnsentMessage<Body>, key: string): StateMessage<Body> {
    const known = this.#provisional.get(write);
    if (known?.key === key) return known;
    const { idempotencyKey: id, ...content } = write;
    const message = { ...content, id, key, author: this.#author, createdAt: new Date(), isWaiting: true };
    this.#provisional.set(write, message);
    return message;
  }

  /** A state's subscription skips a write that another write has replaced immediately. */
  async #isNewest(write: UnsentMessage<Body>): Promise<boolean> {
    const selection = { last: 1, filter: { key: this.#storedKey(write) }, signal: this.#host.signal };
    return isCopyOf(write, (await this.#client.messages(this.#topic, selection)).messages[0]);
  }
}

/** What a hook shows of initial data before it has a store. */
export function initialState<Body>({ messages }: StateSnapshot<Body>): StateValue<Body> {
  return { state: new Map(messages.map((message) => [message.key ?? '', revived(message)])), refused: [] };
}

function isCopyOf({ idempotencyKey }: UnsentMessage, message: Message | undefined): boolean {
  return message?.headers[writeHeader] === idempotencyKey;
}

function isUserKey(key: string): boolean {
  return key.startsWith('~');
}
