import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Receives events about the store's writes. */
export interface StoreObserver {
  /** A write was submitted. */
  begun(): void;
  /** The oldest pending write has ended. `bytes` are on disk, or undefined if it failed. */
  ended(bytes: number | undefined): void;
  /** Changes from the journal were written to the database. */
  transferred(milliseconds: number): void;
  /** The store rejects writes, for this reason. Called again if the reason changes. */
  failed(trouble: GrapevineError): void;
  /** The store accepts writes again. */
  recovered(): void;
}

export const silentObserver: StoreObserver = {
  begun: () => undefined,
  ended: () => undefined,
  transferred: () => undefined,
  failed: () => undefined,
  recovered: () => undefined,
};
