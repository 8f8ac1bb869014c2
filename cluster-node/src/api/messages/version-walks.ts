import { Turns } from '@grapevine/shared/resilience/turns.ts';
import type { KeyOfTopic } from '../../views/state-records.ts';
import type { Exchange } from '../dispatcher.ts';
import { stillWorking } from './still-working.ts';

/** Serves one erasure. Dispose of it when the request has ended. */
export interface Walker extends Disposable {
  /** Runs `walk` after the principal's earlier walks of the key. Throws instead if the caller has left by then. */
  inTurn<Result>(key: KeyOfTopic, walk: () => Promise<Result>): Promise<Result>;
  /** Call it for each part of a walk. */
  readonly reportProgress: () => void;
}

/**
 * Coordinates the erasures that walk through the versions of a key, which can take seconds. Concurrent walks of one key
 * would each read and erase all its versions. In turns, the later walks find the work done.
 */
export class VersionWalks {
  /** A walk whose caller has left ends as soon as it has its turn, so the open requests limit the work that waits. */
  readonly #turns = new Turns(1);
  /** One function for each open erasure. An erasure may wait for any other, so all progress counts for all. */
  readonly #reporters = new Set<() => void>();

  walkerFor({ identity, response, clock, requireCaller }: Exchange): Walker {
    const reporter = stillWorking(response, clock);
    this.#reporters.add(reporter);
    return {
      inTurn: ({ topic, hash }, walk) =>
        this.#turns.run(`${hash.toHex()} ${topic} ${identity.subject}`, () => {
          requireCaller();
          return walk();
        }),
      reportProgress: () => {
        for (const report of this.#reporters) report();
      },
      [Symbol.dispose]: () => this.#reporters.delete(reporter),
    };
  }
}
