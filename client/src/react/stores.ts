import type { Grapevine, GrapevineError, Outbox } from '../connect.ts';
import { userIsGone } from '../transport/user-is-gone.ts';
import { type CreateModel, type Live, Store } from './store.ts';
import { WaitingWrites } from './waiting-writes.ts';

/** The kind of a store and its arguments, such as `['state', 'cards']`. */
export type StoreName = readonly unknown[];

/**
 * The stores of a provider, by name. A store exists only while a mounted component uses it. Rendering creates none, so
 * a server opens no connection and keeps nothing between requests.
 */
export class Stores {
  readonly client: Grapevine;
  readonly writes: WaitingWrites;
  readonly #stores = new Map<string, Store<unknown>>();
  #permissions: object | undefined = {};
  /** The number of token changes since the running check began, including the change that started the check. */
  #unchecked = 0;

  constructor(client: Grapevine, outbox: Outbox | undefined) {
    this.client = client;
    this.writes = new WaitingWrites(client, outbox);
  }

  /** A new object after each change of the client's permissions. Undefined while the client's user is gone. */
  get permissions(): object | undefined {
    return this.#permissions;
  }

  /** Follows the client's token and the outbox, until the returned function is called. */
  start(): () => void {
    const stopWrites = this.writes.start();
    const stopToken = this.client.watchToken(() => void this.#afterTokenChange());
    return () => {
      stopWrites();
      stopToken();
    };
  }

  /** What a store shows; undefined if no component uses it. */
  live<Value>(name: StoreName): Live<Value> | undefined {
    return this.#stores.get(JSON.stringify(name))?.live as Live<Value> | undefined;
  }

  /**
   * Calls `listener` after each change of a store, and creates the store if necessary. Returns a function that removes
   * the listener.
   */
  subscribe<Value>(name: StoreName, create: CreateModel<Value>, listener: () => void): () => void {
    const key = JSON.stringify(name);
    const store = this.#stores.get(key) ?? new Store<unknown>(create);
    this.#stores.set(key, store);
    // Mounting a component again is how an application retries.
    if (store.listeners.size === 0 && store.live.error !== undefined) store.readAgain();
    store.listeners.add(listener);
    return () => {
      store.listeners.delete(listener);
      // The next component may subscribe in the same turn, as in StrictMode or on the next page.
      setTimeout(() => {
        if (store.listeners.size > 0 || this.#stores.get(key) !== store) return;
        this.#stores.delete(key);
        store.close();
      });
    };
  }

  /**
   * `watchToken` reports both new permissions and a user who has left, so this makes one call to find out which has
   * happened. A refused call makes the client fetch another token and report that token too. To avoid a loop, the
   * stores read again only if the token has not changed during this call, and the user is not gone.
   */
  async #afterTokenChange(): Promise<void> {
    if (this.#unchecked++ > 0) return;
    const error = await this.client.count('-').then(
      () => undefined,
      (thrown: GrapevineError) => thrown,
    );
    const hasChangedAgain = this.#unchecked > 1;
    this.#unchecked = 0;
    if (error !== undefined && userIsGone.includes(error.code)) {
      this.#permissions = undefined;
      this.writes.hide();
      for (const store of this.#stores.values()) store.forget(error);
    } else if (hasChangedAgain) {
      await this.#afterTokenChange();
    } else {
      this.#permissions = {};
      this.writes.show();
      for (const store of this.#stores.values()) store.readAgain();
    }
  }
}
