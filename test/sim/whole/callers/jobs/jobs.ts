import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { cancelJob } from '@grapevine/bff-core/cluster-client/queues/cancel-job.ts';
import { redrive } from '@grapevine/bff-core/cluster-client/queues/dead-letters.ts';
import type { GroupSettings } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { deadAttemptsIn, deadLetterTopic, groupHeader } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { trueWallMs } from '../../../node-clock.ts';
import type { Ledger, Sent } from '../../model/ledger.ts';
import { datedAhead, readAll } from '../../model/whole-topics.ts';
import { service, type World } from '../../world.ts';
import type { Activity, StartActivity } from '../activity.ts';
import { publishAndRegret, recentIn } from '../publish.ts';
import { checkReports } from './reports.ts';
import { ResultReaders } from './result-readers.ts';
import { type Delivery, Workers } from './workers.ts';

const possibleSettings: readonly GroupSettings[] = [
  { isOrdered: true },
  { maxAttempts: 2 },
  { maxInFlight: 2 },
  { maxDepth: 20 },
  { rateLimit: { jobs: 10, perMs: 1_000 } },
  { filter: { author: service.identity.subject } },
  { keepResults: true },
];
const possibleHeaders = [{}, {}, { 'grapevine-delay-ms': '3000' }, { 'grapevine-priority': 'high' }];

/** A job is delivered "at least once, or it becomes a dead letter", unless it is cancelled. */
export const jobs: StartActivity = (world, ledger) => new Group(world, ledger, `jobs/${world.random.below(100)}`);

class Group implements Activity {
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #name: string;
  readonly #settings: GroupSettings;
  readonly #workers: Workers;
  readonly #results: ResultReaders;
  /** For the jobs that a caller has tried to cancel: when it learned of its success. */
  readonly #cancelledMs = new Map<string, number>();
  /** The jobs that were settled before a successful replay, and its start. */
  #replay: { readonly bodies: readonly string[]; readonly atMs: number } | undefined;
  #pausedMs = Number.POSITIVE_INFINITY;

  constructor(world: World, ledger: Ledger, name: string) {
    this.#world = world;
    this.#ledger = ledger;
    this.#name = name;
    this.#settings = Object.assign({}, ...possibleSettings.filter(() => world.random.float() < 0.25));
    this.#workers = new Workers(world, ledger, name, this.#settings.isOrdered);
    this.#results = new ResultReaders(world, ledger, name, this.#workers);
    this.#workers.onDelivery = (delivery) => this.#checkDelivery(delivery);
  }

  async run(): Promise<void> {
    const world = this.#world;
    if (Object.keys(this.#settings).length > 0) await this.#define(this.#settings);
    // Jobs can wait for the first worker.
    world.time.after(world.pick([0, 0, 30_000]) * world.random.float(), () => this.#workers.start());
    const operate = world
      .pick([this.#pause, this.#replayAll, this.#redrive, this.#cancelRecent, this.#inspect])
      .bind(this);
    await Promise.all([
      world.repeat(500, () => this.#add()),
      world.repeat(2_000, () => this.#results.readRecent()),
      world.repeat(4_000, operate),
    ]);
  }

  async unfinished(): Promise<string | undefined> {
    const [ledger, workers, replay] = [this.#ledger, this.#workers, this.#replay];
    const report = await this.#inspect();
    // After a clock was ahead, "a `delayMs` counts from that time".
    const notDue = (await datedAhead(this.#world, this.#name)).filter(
      ({ headers, body }) => 'grapevine-delay-ms' in headers && !Number.isFinite(this.#cancelledMs.get(body)),
    );
    if (report === 'failed' || report.depth > notDue.length) return `${this.#name} has jobs left`;
    const letters = await readAll(
      this.#world,
      this.#world.nodes[0]?.name ?? '',
      'readPage',
      deadLetterTopic(this.#name),
    );
    for (const { body, headers } of letters) {
      const isDue = deadAttemptsIn(headers) >= report.maxAttempts || this.#wasSaid('reject', body);
      this.#world.story.expect(isDue, 'a dead letter has failed for good', `${body} has not`, body);
    }
    const hasRun = ({ body }: Sent): boolean => this.#wasSaid('done', body) || letters.some((one) => one.body === body);
    const kept = ledger.in(this.#name).filter((sent) => ledger.isKept(sent) && !this.#cancelledMs.has(sent.body));
    const open = kept.find((sent) => !hasRun(sent) && !notDue.some(({ body }) => body === sent.body));
    if (open !== undefined) return `the job ${open.body} has not run`;
    const skipped = kept.find(
      ({ body }) =>
        replay?.bodies.includes(body) === true &&
        !letters.some((one) => one.body === body) &&
        workers.of(body).every(({ gotMs }) => gotMs < replay.atMs),
    );
    return skipped && `the job ${skipped.body} was not replayed`;
  }

  async check(): Promise<void> {
    await this.#results.checkCopies();
    await checkReports(this.#world, this.#name, this.#workers);
  }

  #wasSaid(outcome: Delivery['outcome'], body: string): boolean {
    return this.#workers.of(body).some((delivery) => delivery.outcome === outcome);
  }

  #add(): Promise<unknown> {
    const [world, isOrdered] = [this.#world, this.#settings.isOrdered === true];
    const job = (): Sent =>
      isOrdered
        ? this.#ledger.add(this.#name, `k${world.random.below(3)}`)
        : Object.assign(this.#ledger.add(this.#name), { headers: world.pick(possibleHeaders) });
    return publishAndRegret(world, Array.from({ length: world.pick([1, 1, 3]) }, job), (sent) => this.#cancel(sent));
  }

  #checkDelivery({ job: { message }, askedMs }: Delivery): void {
    const { story, time, excuses, nodes } = this.#world;
    const { id, body, key, headers } = message;
    const sent = this.#ledger.of(body);
    const found = `a worker got ${body}`;
    story.expect(askedMs <= this.#pausedMs, 'a paused group delivers nothing', found, body, 'define');
    const isRedriven = headers[groupHeader] !== undefined;
    if (sent?.acknowledged === undefined || isRedriven || Number.isFinite(this.#workers.replayedMs)) return;
    story.expect(askedMs <= (this.#cancelledMs.get(body) ?? askedMs), 'a cancelled job is not delivered', found, body);
    const dueMs = sent.startedMs + Number(sent.headers?.['grapevine-delay-ms'] ?? 0);
    story.expect(
      time.nowMs >= dueMs - 2 - excuses.clockErrorMs(sent.startedMs),
      'a job waits for its time',
      found,
      body,
    );
    const { heldBy, endedMs } = sent.acknowledged;
    if (key === null || id !== sent.acknowledged.id || 2 * heldBy <= nodes.length) return;
    // Messages are ordered "by the clocks of the nodes that accepted them".
    const laterMs = endedMs + excuses.clockErrorMs();
    const later = this.#workers.deliveries.find(
      ({ job, gotMs }) =>
        gotMs < askedMs && job.message.key === key && (this.#ledger.of(job.message.body)?.startedMs ?? 0) > laterMs,
    )?.job.message.body;
    story.expect(later === undefined, 'the jobs of a key run in order', `${found} after ${later}`, body, `${later}`);
  }

  async #define(settings: GroupSettings): Promise<void> {
    const what = `define ${this.#name} as ${JSON.stringify(settings)}`;
    await this.#world.insist(what, (bff) => bff.call(service, 'defineGroup', { group: this.#name, ...settings }));
    this.#world.story.note('call', what);
  }

  async #pause(): Promise<void> {
    await this.#define({ isPaused: true });
    this.#pausedMs = this.#world.time.nowMs;
    await this.#world.time.sleep(3_000);
    this.#pausedMs = Number.POSITIVE_INFINITY;
    await this.#define({ isPaused: false });
  }

  /** Replays once, because each time all jobs run again. */
  async #replayAll(): Promise<void> {
    const [world, workers, group] = [this.#world, this.#workers, this.#name];
    const bodies = workers.deliveries.flatMap(({ job, settledMs }) => (settledMs ? [job.message.body] : []));
    if (bodies.length < 5 || Number.isFinite(workers.replayedMs)) return;
    const atMs = world.time.nowMs;
    workers.replayedMs = atMs;
    const replay = (bff: ClusterClient) => bff.call(service, 'replayGroup', { group, fromMs: trueWallMs(0) - 1e9 });
    if ((await world.call('replay', replay)) !== 'failed') this.#replay = { bodies, atMs };
  }

  #redrive(): Promise<unknown> {
    return this.#world.call('redrive', (bff) => redrive(bff, service, this.#name));
  }

  async #cancelRecent(): Promise<void> {
    const sent = recentIn(this.#world, this.#ledger, this.#name, 2);
    if (sent !== undefined) await this.#cancel(sent);
  }

  async #cancel({ body, acknowledged }: Sent): Promise<void> {
    const world = this.#world;
    if (acknowledged === undefined || this.#cancelledMs.has(body)) return;
    this.#cancelledMs.set(body, Number.POSITIVE_INFINITY);
    const cancel = (bff: ClusterClient) => cancelJob(bff, service, this.#name, acknowledged.id);
    const status = await world.call(`cancel ${body}`, cancel, ['NOT_FOUND']);
    if (typeof status !== 'object') return;
    world.story.note('call', `cancel ${body}: ${status.state}`);
    if (status.state === 'cancelled') this.#cancelledMs.set(body, world.time.nowMs);
  }

  #inspect() {
    const request = { group: this.#name, limit: 20 };
    return this.#world.call('inspect', (bff) => bff.call(service, 'inspectGroup', request));
  }
}
