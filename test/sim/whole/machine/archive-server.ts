import type { Archive } from '@grapevine/cluster-node/archive/archive.ts';
import { archiveFailure } from '@grapevine/cluster-node/archive/archive-failure.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { SharedArchive } from './shared-archive.ts';
import type { SimProcess } from './sim-process.ts';

/** The archive of the cluster, which takes time to respond, and can be down. */
export class ArchiveServer {
  readonly stored = new SharedArchive();
  /** The usual time of a call, in milliseconds. */
  callMs = 5;
  /** The `archiveExpiryPauseMs` of the nodes. */
  expiryPauseMs: number | undefined;
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  connect(process: SimProcess): Archive {
    const { stored } = this;
    const closing = new AbortController();
    const travel = (): Promise<void> => {
      const arrived = process.wait(this.callMs * this.#random.float());
      closing.signal.throwIfAborted();
      // A race with one lasting promise would leave a callback on it for each call, which a long run takes for a leak.
      return new Promise((resolve, reject) => {
        const abort = (): void => reject(closing.signal.reason);
        closing.signal.addEventListener('abort', abort);
        void arrived.then(resolve).then(() => closing.signal.removeEventListener('abort', abort));
      });
    };
    const call = async <Result>(work: () => Promise<Result>): Promise<Result> => {
      await travel();
      const result = await work();
      await travel();
      // So a write can succeed although its call fails.
      if (stored.isDown) throw archiveFailure('it is down');
      return result;
    };
    return {
      check: () => call(() => stored.check()),
      put: (...object) => call(() => stored.put(...object)),
      get: (name) => call(() => stored.get(name)),
      names: () => call(() => stored.names()),
      delete: (...object) => call(() => stored.delete(...object)),
      purge: () => call(() => stored.purge()),
      orphans: () => stored.orphans(),
      close: async () => closing.abort(archiveFailure('this node is stopping')),
    };
  }
}
