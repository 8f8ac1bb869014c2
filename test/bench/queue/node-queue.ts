import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ChannelRequest } from '@grapevine/shared/cluster-client/json-call.ts';
import { NodeChannel } from '@grapevine/shared/cluster-client/node-channel.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { LeaseResponse, WorkResponse } from '@grapevine/shared/contracts/queue-api.ts';
import { type Identity, IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { NodeFamily, type NodeProcess } from '../../e2e/node-process.ts';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../fixtures/key-files.ts';
import { body, type JobQueue } from '../queue.ts';
import type { JobFlow } from './job-flow.ts';

const waitMs = 20_000;
/** One object, as in a BFF, so that its signature is reused for some seconds. */
const worker: Identity = { subject: 'bench', scopes: ['messages:write', 'messages:read', 'queues:work'] };

type Sender = Pick<NodeChannel, 'request'>;

/** The HTTP API of a node that is its own voter, used as a BFF uses it: single publishes share requests, and so do workers with one job each. */
export class NodeQueue implements JobQueue {
  readonly #family: NodeFamily;
  readonly #node: NodeProcess;
  readonly #channel: NodeChannel;
  readonly #signer: IdentitySigner;

  private constructor(family: NodeFamily, node: NodeProcess, keyFile: string) {
    this.#family = family;
    this.#node = node;
    this.#channel = new NodeChannel(node.api.url, systemClock);
    this.#signer = new IdentitySigner(readIdentityKey(keyFile, 'node-identity'), 'node', systemClock);
  }

  static async start(dataDir: string): Promise<NodeQueue> {
    mkdirSync(dataDir);
    const environment = { GRAPEVINE_NODE__SEEDS: '[]', GRAPEVINE_NODE__QUEUES__VOTERS: '["node-1"]' };
    const family = await NodeFamily.create({ dataDir, basePort: await freeBasePort(1), environment });
    return new NodeQueue(family, await family.start(1), join(dataDir, 'cluster.key'));
  }

  get pid(): number {
    return this.#node.pid;
  }

  async process(flow: JobFlow): Promise<void> {
    const { batch, clients } = flow.load;
    const messages = JSON.stringify({ messages: Array.from({ length: batch }, () => ({ topic: 'bench', body })) });
    const alone = this.#channel;
    const sendPublish = batch === 1 ? alone.publishes('bench') : alone;
    const sendWork = batch === 1 ? alone.works : alone;
    const publish = async (): Promise<void> => {
      while (await flow.mayPublish(batch)) await this.#post(sendPublish, '/v1/messages', messages);
    };
    const work = async (): Promise<void> => {
      const wait = JSON.stringify({ count: batch, waitMs });
      const lease = (): Promise<unknown> =>
        this.#post(alone, '/v1/queues/bench/lease', wait, { signal: flow.over, isLongPoll: true }).catch(
          (error: unknown) => {
            if (!flow.over.aborted) throw error;
          },
        );
      while (!flow.over.aborted) {
        let { jobs } = ((await lease()) ?? { jobs: [] }) as LeaseResponse;
        while (jobs.length > 0) {
          const settlements = jobs.map(({ receipt }) => ({ outcome: 'done', receipt }));
          const request = JSON.stringify({ settlements, count: batch });
          const next = await this.#post(sendWork, '/v1/queues/bench/work', request, { workGroup: 'bench' });
          flow.finish(jobs.length);
          ({ jobs } = next as WorkResponse);
        }
      }
    };
    await Promise.all(Array.from({ length: clients }, () => [publish(), work()]).flat());
  }

  async close(): Promise<void> {
    await this.#channel.close();
    await this.#family[Symbol.asyncDispose]();
  }

  async #post(
    sender: Sender,
    path: string,
    request: string,
    more: Pick<ChannelRequest, 'signal' | 'workGroup' | 'isLongPoll'> = {},
  ): Promise<unknown> {
    const headers = { 'content-type': 'application/json', [identityHeader]: this.#signer.sign(worker) };
    const response = await sender.request({
      path,
      method: 'POST',
      headers,
      body: request,
      timeoutMs: 2 * waitMs,
      ...more,
    });
    if (response.status < 300) return response.body;
    throw new Error(`${path} returned ${response.status}: ${JSON.stringify(response.body)}`);
  }
}
