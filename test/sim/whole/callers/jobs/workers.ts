import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Job, SettleRequestInput } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { type Attempt, mayChangeId, nameOfJob, type Owner } from '../../model/job-ids.ts';
import type { Ledger } from '../../model/ledger.ts';
import { service, type World } from '../../world.ts';

type Settlement = SettleRequestInput['settlements'][number];
const outcomes = [...Array<'done'>(12).fill('done'), 'slow', 'retry', 'retry', 'release', 'reject', 'crash'] as const;

/** One time that a worker got a job. */
export interface Delivery extends Attempt {
  /** When the worker asked for it, and when it got it. */
  readonly askedMs: number;
  readonly gotMs: number;
  /** What the worker is about to say, or has said. */
  outcome?: Settlement['outcome'];
  /** When the worker learned that this has ended the job. */
  settledMs?: number;
}

/** The workers of a group. They see each job under one id. "Once a job is settled, only a replay delivers it again." */
export class Workers {
  readonly deliveries: Delivery[] = [];
  /** The time of the last request for a replay, or of its end if that is later. */
  replayedMs = Number.NEGATIVE_INFINITY;
  onDelivery: (delivery: Delivery) => void = () => {};
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #group: string;
  readonly #isOrdered: boolean;
  /** By receipt. */
  readonly #owners = new Map<string, Owner>();

  constructor(world: World, ledger: Ledger, group: string, isOrdered = false) {
    this.#world = world;
    this.#ledger = ledger;
    this.#group = group;
    this.#isOrdered = isOrdered;
    world.leaseWatchers.add((from, receipt, owner) => {
      if (from === group) this.#owners.set(receipt, owner);
    });
  }

  /** They work until the run ends. */
  start(): void {
    for (let i = 0; i < 2; i++) this.#work().catch((error) => this.#world.story.crashed('a worker', error));
  }

  of(body: string): Delivery[] {
    return this.deliveries.filter(({ job }) => job.message.body === body);
  }

  async #work(): Promise<never> {
    const [world, group] = [this.#world, this.#group];
    const request = { group, count: 3, waitMs: 15_000 };
    for (let ended: Delivery[] = []; ;) {
      const settlements = ended.map((delivery) => settlementOf(delivery));
      const askedMs = world.time.nowMs;
      const work = (bff: ClusterClient) =>
        ended.length > 0 ? bff.call(service, 'work', { ...request, settlements }) : bff.call(service, 'lease', request);
      const response = await world.call(`lease from ${group}`, work);
      if (response !== 'failed' && 'results' in response) this.#settled(ended, response.results as string[]);
      if (response === 'failed') await world.time.sleep(2_000);
      const jobs = response === 'failed' ? [] : response.jobs;
      ended = (await Promise.all(jobs.map((job) => this.#handle(job, askedMs)))).flat();
    }
  }

  /** Returns the delivery if its settlement is left to the next request for jobs. */
  async #handle(job: Job, askedMs: number): Promise<Delivery | []> {
    const [world, group] = [this.#world, this.#group];
    const { story, time, random } = world;
    const { message, receipt, attempt } = job;
    const owner = this.#owners.get(receipt);
    if (owner === undefined) throw new Error(`No owner has given out the receipt ${receipt}.`);
    const delivery: Delivery = { job, owner, askedMs, gotMs: time.nowMs };
    story.note(
      'call',
      `a worker got ${message.body} as ${message.id.slice(0, 6)}, attempt ${attempt}, with ${receipt}`,
    );
    this.#check(delivery);
    this.deliveries.push(delivery);
    await time.sleep(100 * random.float());
    const outcome = world.pick(outcomes);
    if (outcome === 'crash') return [];
    if (outcome === 'slow') {
      const reports = [{ receipt, progress: '0.5' }];
      await world.call('progress', (bff) => bff.call(service, 'reportProgress', { group, reports }));
      await time.sleep(3_000);
      const extend = (bff: ClusterClient) => bff.call(service, 'extend', { group, receipts: [receipt] });
      const extended = await world.call(`extend ${message.body}`, extend);
      if (extended !== 'failed' && extended.leaseMs[0] !== 0) delivery.isWrittenDown = true;
      await time.sleep(3_000);
    }
    delivery.outcome = outcome === 'slow' ? 'done' : outcome;
    if (random.float() < 0.3) return delivery;
    const settle = (bff: ClusterClient) =>
      bff.call(service, 'settle', { group, settlements: [settlementOf(delivery)] });
    const response = await world.call(`settle ${message.body}`, settle);
    if (response !== 'failed') this.#settled([delivery], response.results);
    return [];
  }

  #check(delivery: Delivery): void {
    const { story } = this.#world;
    const { message, fencingToken } = delivery.job;
    const { body } = message;
    const settings = { isOrdered: this.#isOrdered, acks: this.#ledger.of(body)?.acks ?? 1 };
    this.#ledger.seen(message, 'a worker');
    for (const earlier of this.of(body)) {
      const { job, gotMs, settledMs = Number.POSITIVE_INFINITY } = earlier;
      if (nameOfJob(job) !== nameOfJob(delivery.job)) continue;
      const isAgain = settledMs < delivery.askedMs && this.replayedMs === Number.NEGATIVE_INFINITY;
      story.expect(!isAgain, 'a settled job is not delivered again', `a worker got ${body}`, body);
      // The response of a former owner can arrive last.
      const [first, next] = BigInt(fencingToken) > BigInt(job.fencingToken) ? [earlier, delivery] : [delivery, earlier];
      const hasOneId = job.message.id === message.id || mayChangeId(first, next.job, settings);
      story.expect(hasOneId, 'workers see a job under one id', `a worker got ${body} with another id`, body);
      const hasRisen = gotMs >= delivery.askedMs || BigInt(fencingToken) > BigInt(job.fencingToken);
      story.expect(hasRisen, 'fencing tokens rise', `${body} had ${job.fencingToken}, and then ${fencingToken}`, body);
    }
    this.onDelivery(delivery);
  }

  #settled(deliveries: readonly Delivery[], results: readonly string[]): void {
    const { story, time } = this.#world;
    for (const [i, delivery] of deliveries.entries()) {
      const { job, outcome } = delivery;
      story.note('call', `settle ${job.message.body} with ${outcome}: ${results[i]}`);
      if (results[i] !== 'settled') continue;
      if (outcome !== 'release') delivery.isWrittenDown = true;
      if (outcome === 'done' || outcome === 'reject') delivery.settledMs = time.nowMs;
    }
  }
}

/** Each attempt has a result of its own. */
function settlementOf({ job: { receipt, fencingToken }, outcome = 'release' }: Delivery): Settlement {
  if (outcome === 'done') return { outcome, receipt, result: fencingToken };
  if (outcome === 'release') return { outcome, receipt };
  const failure = { receipt, reason: `order ${fencingToken} has failed`, stack: 'at work (worker.js:1:1)' };
  return outcome === 'retry' ? { outcome, ...failure, delayMs: 500 } : { outcome, ...failure };
}
