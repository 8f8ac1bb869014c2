import type { ClusterClient } from '@grapevine/shared/bff/cluster-client/cluster-client.ts';
import type { Job } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { deadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { Ledger } from '../model/ledger.ts';
import { topics } from '../setting.ts';
import { service, type World } from '../world.ts';
import type { StartActivity } from './activity.ts';
import { readAll } from './messages.ts';
import { publish } from './publish.ts';

/** A job is delivered "at least once, or it becomes a dead letter; after it was settled, only by a replay". */
export const jobs: StartActivity = (world, ledger) => {
  const groups = topics.jobs.map((name) => new Group(world, ledger, name));
  return {
    run() {
      for (const group of [...groups, ...groups]) group.work().catch((error) => world.story.crashed('a worker', error));
      return world.repeat(400, () => publish(world, [ledger.add(world.pick(topics.jobs))]));
    },
    unfinished: async () => (await Array.fromAsync(groups, (group) => group.openJob())).find(Boolean),
  };
};

class Group {
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #name: string;
  /** The bodies of the jobs that a worker has carried out. */
  readonly #done = new Set<string>();
  /** When the settlement of each id was confirmed. */
  readonly #settledMs = new Map<string, number>();

  constructor(world: World, ledger: Ledger, name: string) {
    this.#world = world;
    this.#ledger = ledger;
    this.#name = name;
  }

  /** One worker, until the run ends. */
  async work(): Promise<never> {
    const [world, group] = [this.#world, this.#name];
    const lease = (bff: ClusterClient) => bff.call(service, 'lease', { group, count: 3, waitMs: 5_000 });
    for (;;) {
      const askedMs = world.time.nowMs;
      const leased = await world.call(`lease from ${group}`, lease);
      if (leased === 'failed') await world.time.sleep(1_000);
      else await Promise.all(leased.jobs.map((job) => this.#handle(job, askedMs)));
    }
  }

  /** Names a job that has neither run nor become a dead letter. */
  async openJob(): Promise<string | undefined> {
    const letters = await readAll(this.#world, 'node-1', 'readPage', deadLetterTopic(this.#name));
    const ended = this.#done.union(new Set(letters.map(({ body }) => body)));
    const open = this.#ledger.in(this.#name).find((sent) => this.#ledger.isKept(sent) && !ended.has(sent.body));
    return open && `the job ${open.body} has not run`;
  }

  async #handle({ message, receipt, attempt }: Job, askedMs: number): Promise<void> {
    const { story, time, random } = this.#world;
    const { id, body } = message;
    story.note('call', `a worker got ${body}, attempt ${attempt}`);
    this.#ledger.seen(message, 'a worker');
    const isNew = askedMs <= (this.#settledMs.get(id) ?? askedMs);
    story.expect(isNew, 'a settled job is not delivered again', `a worker got ${body}`, body);
    await time.sleep(100 * random.float());
    const outcome = this.#world.pick([...Array<'done'>(16).fill('done'), 'retry', 'retry', 'reject', 'crash'] as const);
    if (outcome === 'crash') return;
    if (outcome === 'done') this.#done.add(body);
    const settlements = [outcome === 'retry' ? { receipt, outcome, delayMs: 500 } : { receipt, outcome }];
    const settle = (bff: ClusterClient) => bff.call(service, 'settle', { group: this.#name, settlements });
    const settled = await this.#world.call(`settle ${body}`, settle);
    if (settled === 'failed') return;
    story.note('call', `settle ${body} with ${outcome}: ${settled.results}`);
    if (outcome !== 'retry' && settled.results[0] === 'settled') this.#settledMs.set(id, time.nowMs);
  }
}
