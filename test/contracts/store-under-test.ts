import type { LogStore } from '@grapevine/cluster-node/store/log-store.ts';
import type { Views } from '@grapevine/cluster-node/views/views.ts';

export interface StoreUnderTest {
  readonly log: LogStore;
  readonly views: Views;
  /** Simulates the end of the process, checks the stored data, and reopens the store with it. */
  restart(): Promise<StoreUnderTest>;
  close(): Promise<void>;
}

/** `restart` restarts the current store. */
export type StoreTest = (store: StoreUnderTest, restart: () => Promise<StoreUnderTest>) => Promise<void>;

/** Runs a test with a new store. */
export async function runWithStore(open: () => Promise<StoreUnderTest>, run: StoreTest): Promise<void> {
  const store = await open();
  let current = store;
  try {
    await run(store, async () => {
      current = await current.restart();
      return current;
    });
  } finally {
    await current.close();
  }
}
