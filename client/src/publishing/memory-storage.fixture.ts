import type { OutboxStorage } from './outbox-storage.ts';

/** As React Native's AsyncStorage. */
export function memoryStorage(): OutboxStorage {
  const items = new Map<string, string>();
  return {
    getItem: async (key) => items.get(key) ?? null,
    setItem: async (key, value) => void items.set(key, value),
    removeItem: async (key) => void items.delete(key),
    getAllKeys: async () => [...items.keys()],
  };
}
