/** Where an outbox keeps its messages. React Native's `AsyncStorage` works without an adapter. */
export interface OutboxStorage {
  getItem(key: string): Promise<string | null>;
  setItem(key: string, value: string): Promise<void>;
  removeItem(key: string): Promise<void>;
  getAllKeys(): Promise<readonly string[]>;
}

const store = 'outbox';

/**
 * The storage of the platform. On a platform without IndexedDB, the storage is empty and refuses writes, so that a
 * server can render a page.
 */
export function defaultStorage(): OutboxStorage {
  if (globalThis.indexedDB !== undefined) return browserStorage;
  const refuse = (): Promise<never> =>
    Promise.reject(
      new TypeError('This platform has no IndexedDB. Pass a storage to outbox(), for example AsyncStorage.'),
    );
  return { getItem: refuse, setItem: refuse, removeItem: refuse, getAllKeys: async () => [] };
}

/**
 * IndexedDB: unlike `localStorage`, it shows all tabs the same state at the same time. Each operation opens the
 * database, because mobile browsers close the connections of pages in the background.
 */
const browserStorage: OutboxStorage = {
  getItem: async (key) => (await run('readonly', (items) => items.get(key))) ?? null,
  setItem: async (key, value) => void (await run('readwrite', (items) => items.put(value, key))),
  removeItem: async (key) => void (await run('readwrite', (items) => items.delete(key))),
  getAllKeys: async () => (await run('readonly', (items) => items.getAllKeys())) as string[],
};

function run<Result>(
  mode: IDBTransactionMode,
  request: (items: IDBObjectStore) => IDBRequest<Result>,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const opening = indexedDB.open('grapevine', 1);
    opening.onupgradeneeded = () => opening.result.createObjectStore(store);
    opening.onerror = () => reject(opening.error);
    opening.onsuccess = () => {
      const database = opening.result;
      const transaction = database.transaction(store, mode, { durability: 'strict' });
      const made = request(transaction.objectStore(store));
      transaction.oncomplete = () => resolve(made.result);
      transaction.onabort = () => reject(transaction.error);
      // This takes effect when the transaction has ended.
      database.close();
    };
  });
}
