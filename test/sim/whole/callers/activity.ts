import type { Ledger } from '../model/ledger.ts';
import type { World } from '../world.ts';

/** What one kind of callers does, and what the manual promises them. */
export interface Activity {
  /** Resolves once the world is no longer busy, and these callers have their last outcomes. */
  run(): Promise<unknown>;
  /** Returns what is still to be done, now that the faults have ended; undefined if nothing is. */
  unfinished?(): Promise<string | undefined>;
  /** Makes the last checks, once the cluster has come to rest. */
  check?(): Promise<void>;
}

export type StartActivity = (world: World, ledger: Ledger) => Activity;

export function several(count: number, run: (number: number) => Promise<unknown>): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, (_, i) => run(i + 1)));
}
