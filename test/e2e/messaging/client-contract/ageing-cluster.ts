import { join } from 'node:path';
import { openNodeStore } from '@grapevine/cluster-node/node/open-node-store.ts';
import { OriginLog } from '../../../fixtures/nodes/origin-log.ts';
import { until } from '../../../fixtures/until.ts';
import { type HooksCluster, startHooksCluster } from '../react-hooks/hooks-cluster.ts';

/** With one more log of a replaced node, a cluster closes them all. */
const oldLogs = 15;

export interface AgeingCluster extends AsyncDisposable {
  /** It has another address after `closeLogs`. */
  readonly running: HooksCluster;
  /** Restarts the cluster. Afterwards, its tokens name a closing instead of the old logs. */
  closeLogs(): Promise<void>;
}

/** Starts three nodes. Each of `topics` has a message in each of the logs of 15 replaced nodes. */
export async function startAgeingCluster(dataDir: string, topics: readonly string[]): Promise<AgeingCluster> {
  let resources: AsyncDisposableStack;
  async function startWith(logs: readonly string[], written: readonly string[]): Promise<HooksCluster> {
    const segments = logs.map((body) => new OriginLog(body).segment(written.map((topic) => ({ topic, body }))));
    for (const node of ['node-1', 'node-2', 'node-3']) {
      const store = await openNodeStore(join(dataDir, node));
      await store.log.commit(segments);
      await store.close();
    }
    resources = new AsyncDisposableStack();
    return startHooksCluster(resources, 3, dataDir);
  }
  let running = await startWith(
    Array.from({ length: oldLogs }, (_, i) => `old${i}`),
    topics,
  );
  // A cached page would keep its token, so each read takes another topic.
  const tokenLength = async () => (await running.operator.messages(crypto.randomUUID())).consistencyToken.length;
  return {
    get running() {
      return running;
    },
    async closeLogs() {
      const before = await tokenLength();
      await resources.disposeAsync();
      running = await startWith(['last'], ['other']);
      await until('the logs are closed', async () => (await tokenLength()) < before / 2, 90_000);
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
