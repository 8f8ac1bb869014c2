import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { several } from '../callers/activity.ts';
import { service, type World } from '../world.ts';

/** Further modest principals, whose publishes could share batches with those of the greedy caller. */
const crowd = 6;

export const orderedGroup = 'jobs/ordered';
export const modestKeys = 'keys/a';

/** Adds ordered jobs, runs them, reads and takes keys, each one call at a time. It must not notice any other caller. */
export class ModestCaller {
  /** The numbers of the jobs, in the order in which the worker has got them. */
  readonly delivered: number[] = [];
  /** The jobs that were acknowledged. Their numbers count from 0. */
  added = 0;
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Resolves once the world is no longer busy. The worker continues until the run ends. */
  async run(): Promise<void> {
    const world = this.#world;
    await this.#call('define the group', (bff) =>
      bff.call(service, 'defineGroup', { group: orderedGroup, isOrdered: true }),
    );
    this.#work().catch((error) => world.story.crashed('the worker', error));
    const chatting = several(crowd, (user) => this.#repeat(() => this.#chat(user)));
    await Promise.all([this.#repeat(() => this.#addJob()), this.#repeat(() => this.#takeKey()), chatting]);
  }

  async #repeat(act: () => Promise<void>): Promise<void> {
    const world = this.#world;
    for (; world.isBusy; await world.time.sleep(400 * world.random.float())) await act();
  }

  async #addJob(): Promise<void> {
    const world = this.#world;
    const body = `${this.added}`;
    const idempotencyKey = world.random.float() < 0.7 ? body : undefined;
    const request = {
      messages: [{ topic: orderedGroup, key: 'account', body, idempotencyKey }],
      acks: Math.min(world.nodes.length, world.pick([1, 2])),
    };
    const outcome = await this.#call(`add job ${body}`, (bff) => bff.publish(service, request));
    if (outcome === undefined) return;
    this.added++;
    if (world.random.float() < 0.8) return;
    await this.#call(`read job ${body}`, (bff) => bff.messages(service, orderedGroup, { consistency: outcome.token }));
  }

  async #chat(user: number): Promise<void> {
    const caller: Caller = { identity: { subject: `user-${user}`, scopes: ['messages:write'] } };
    const messages = [{ topic: 'chat', body: 'x', idempotencyKey: `${this.#world.time.nowMs}` }];
    await this.#call(`chat as user-${user}`, (bff) => bff.publish(caller, { messages }));
  }

  async #takeKey(): Promise<void> {
    const key = `${this.#world.time.nowMs}`;
    const request = { message: { topic: modestKeys, key, body: 'x', idempotencyKey: key }, newest: null };
    await this.#call(`take the key ${key}`, (bff) => bff.publishIf(service, request));
  }

  async #work(): Promise<never> {
    const group = orderedGroup;
    for (;;) {
      const leased = await this.#call('lease', (bff) => bff.call(service, 'lease', { group, waitMs: 15_000 }));
      for (const { message, receipt } of leased?.jobs ?? []) {
        this.delivered.push(Number(message.body));
        const settlements = [{ outcome: 'done', receipt } as const];
        await this.#call(`settle job ${message.body}`, (bff) => bff.call(service, 'settle', { group, settlements }));
      }
    }
  }

  async #call<Result>(what: string, send: (bff: ClusterClient) => Promise<Result>): Promise<Result | undefined> {
    const { story, time } = this.#world;
    try {
      return await send(this.#world.pick(this.#world.bffs));
    } catch (error) {
      if (!(error instanceof GrapevineError)) throw error;
      story.expect(false, 'a modest caller gets no error', `${what}: ${error.code} (${error.message})`);
      await time.sleep(1_000);
      return undefined;
    }
  }
}
