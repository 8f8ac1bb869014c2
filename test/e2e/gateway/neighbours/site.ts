/** A cluster of three nodes with the default configuration, on which many cases run. */

import assert from 'node:assert/strict';
import process from 'node:process';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { defaultMaxWaitMs } from '@grapevine/shared/http/request-pacer.ts';
import { maxWaitVariable } from '../../../fixtures/patient-wait.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { closeIdleConnectionsSoon } from '../../messaging/ways/idle-connections.ts';
import type { Api, Values } from '../../messaging/ways/way.ts';
import { nodeApis } from '../../node-api.ts';
import { GatewayClient } from './gateway-client.ts';

export const states = ['all nodes up', 'one node stopped'] as const;
export type State = (typeof states)[number];

/** Milliseconds after which a step counts as hanging, on a very busy machine. */
export const hangingMs = 60_000;
const stoppedNode = 'node-3';

export class Site {
  readonly cluster: Cluster;
  readonly runningNodes: readonly string[];
  /** The origin of a running node. */
  readonly origin: string;
  readonly #client: GatewayClient;

  private constructor(cluster: Cluster, runningNodes: readonly string[], origin: string, client: GatewayClient) {
    this.cluster = cluster;
    this.runningNodes = runningNodes;
    this.origin = origin;
    this.#client = client;
  }

  /** `resources` stops it. */
  static async start(resources: AsyncDisposableStack, state: State): Promise<Site> {
    const { path } = resources.use(await temporaryFolder());
    // Load shedding is part of what protects the neighbour.
    const environment = { [maxWaitVariable]: `${defaultMaxWaitMs}` };
    const cluster = resources.adopt(await startCluster({ dataDir: path, environment }), stopCluster);
    closeIdleConnectionsSoon(resources);
    if (state === 'one node stopped') await stopNode(resources, cluster);
    const running = nodeApis(cluster).filter(({ name }) => state === 'all nodes up' || name !== stoppedNode);
    const [first = assert.fail()] = running;
    const { results } = await first.publish({ messages: [{ topic: 'first', body: 'begins the log' }] });
    const names = running.map(({ name }) => name);
    return new Site(cluster, names, String(results[0]?.origin), resources.use(new GatewayClient(cluster.gateway)));
  }

  /** The values with which a write waits until all running nodes have it. */
  get everywhere(): Values {
    return { acks: this.runningNodes.length, timeoutMs: 20_000 };
  }

  tokenOf(subject: string, scope: string): Promise<string> {
    return tokenOf(this.cluster.dataDir, subject, { scope });
  }

  /** Makes a call with all scopes, and returns the text of the response. Retries until it succeeds. */
  async prepare(api: Api, entry: string, values: Values, subject = 'operator'): Promise<string> {
    const token = await this.tokenOf(subject, scopes.join(' '));
    const attempt = async (): Promise<string> => {
      const signal = AbortSignal.timeout(hangingMs);
      const { code, text } = await this.#client.call(api, entry, { token, values, signal });
      assert.equal(code, 'ok', `${code} ${text}`);
      return text;
    };
    return until(`${api} ${entry} succeeds`, attempt, hangingMs);
  }
}

/** Stops a node in order. The supervisor is frozen meanwhile, because it would start the node again. */
async function stopNode(resources: AsyncDisposableStack, cluster: Cluster): Promise<void> {
  const { pid, http } = await cluster.process(stoppedNode);
  const thaw = (): void => cluster.signalSupervisor('SIGCONT');
  process.once('exit', thaw);
  resources.defer(() => {
    process.off('exit', thaw);
    thaw();
  });
  cluster.signalSupervisor('SIGSTOP');
  process.kill(pid, 'SIGTERM');
  const isClosed = (): Promise<boolean> =>
    fetch(http, { method: 'HEAD' }).then(
      () => false,
      () => true,
    );
  await until(`${stoppedNode} has stopped`, isClosed, hangingMs);
}
