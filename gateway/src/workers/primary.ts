import cluster, { type Worker } from 'node:cluster';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { isErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { fileInventory } from '@grapevine/shared/files/file-inventory.ts';
import type { FileReport } from '@grapevine/shared/files/file-report.ts';
import { relayLog } from '@grapevine/shared/process/logging.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import { z } from 'zod';
import type { GatewayStatus } from '../admin/admin.ts';
import type { Purge } from '../cache/purge.ts';
import type { OpenPointStore } from '../limit/point-store.ts';
import { type Readiness, readinessOf } from '../observe/readiness.ts';
import { CounterTotals, isCumulative } from './counter-totals.ts';
import { Dialogue } from './dialogue.ts';
import { mergeMetrics } from './merge-metrics.ts';
import { type MetricsAsJson, mergeStatus } from './report.ts';
import { PointBroker, pointsQuestionSchema } from './shared-points.ts';
import type { WorkerQuestion } from './worker.ts';

/** Questions that a worker sends to the primary. */
const questionSchema = z.union([
  z.object({ kind: z.literal('config') }),
  z.object({ kind: z.literal('counted'), metrics: z.custom<MetricsAsJson>(Array.isArray) }),
  pointsQuestionSchema,
]);
const readySchema = z.object({ type: z.literal('ready') });

/** Delay before a worker is replaced: at first, and at most. A worker that always fails must not keep a core busy. */
const restartBackoff = { firstMs: 100, maxMs: 5_000 };
/** After this time a worker is treated as stable, and its failure does not add to earlier failures. */
const stableAfterMs = 30_000;
/** Workers that take longer are left out of reports, so that operators still see the other workers. */
const reportMs = 2_000;
/** Longest time for a worker to prepare a configuration. Then the change is rejected. */
const prepareMs = 10_000;
/** Characters of standard error that are kept from a worker that does not start. */
const maxErrorChars = 4_096;

export interface WorkersOptions {
  /** The configuration for the workers. */
  readonly config: Config;
  /** Additional variables for the workers. */
  readonly environment: Readonly<Record<string, string>>;
  /** Counts rates for all workers. */
  readonly points: OpenPointStore;
  /** Metrics of the primary itself. */
  readonly metrics: Registry;
  readonly logger: Logger;
}

/** Runs the gateway's workers: starts them, replaces workers that end, and combines their reports. */
export class Workers {
  readonly #options: WorkersOptions;
  readonly #points: PointBroker;
  readonly #ready = new Map<Worker, Dialogue>();
  readonly #counters = new CounterTotals<Worker>();
  /** The current configuration. */
  #config: Config;
  /** Resolves when the change in progress is applied or rejected; undefined if no change is in progress. */
  #change: Promise<void> | undefined = undefined;
  #restarts = 0;
  #stopping = false;

  private constructor(options: WorkersOptions) {
    this.#options = options;
    this.#config = options.config;
    this.#points = new PointBroker(options.points);
    exposeGauge(options.metrics, {
      name: 'grapevine_gateway_workers',
      help: 'Worker processes that handle requests.',
      samples: () => [[{}, this.#ready.size]],
    });
  }

  /**
   * Starts `count` workers from the same program as this process. They get their configuration from this process, not
   * from the file. Throws the error that prevented the first worker from starting.
   */
  static async start(count: number, options: WorkersOptions): Promise<Workers> {
    cluster.setupPrimary({ stdio: ['ignore', 'pipe', 'pipe', 'ipc'] });
    const workers = new Workers(options);
    // Starts one worker first: an error would affect all workers, and should be logged only once.
    await workers.#startOne();
    try {
      await Promise.all(Array.from({ length: count - 1 }, () => workers.#startOne()));
    } catch (error) {
      await workers.stop();
      throw error;
    }
    return workers;
  }

  /**
   * Returns the metrics of this process and of all workers added up. Counters include workers that have ended;
   * everything else is from the workers that respond now.
   */
  async metrics(): Promise<string> {
    const present: MetricsAsJson[] = [];
    for (const [worker, metrics] of await this.#askEach<MetricsAsJson>({ kind: 'metrics' })) {
      this.#count(worker, metrics);
      present.push(metrics.filter((metric) => !isCumulative(metric)));
    }
    const all = await Registry.aggregate([await mergeMetrics(present), this.#counters.report()]).metrics();
    return `${all}\n${await this.#options.metrics.metrics()}`;
  }

  /** Returns the report of this process, with the files that only its workers read. Rejects if no worker responds. */
  async files(): Promise<FileReport> {
    const [own, responses] = await Promise.all([fileInventory.report(), this.#askEach<FileReport>({ kind: 'files' })]);
    const all = [own, ...Array.from(responses, ([, report]) => report)];
    if (all.length === 1) throw new Error('no worker has reported its files');
    return { ...own, rejected: all.flatMap(({ rejected }) => rejected), files: all.flatMap(({ files }) => files) };
  }

  /** Throws `UNAVAILABLE` when no worker responds. */
  async status(): Promise<GatewayStatus> {
    return (await this.#askAll<GatewayStatus>({ kind: 'status' })).reduce(mergeStatus);
  }

  async readiness(): Promise<Readiness> {
    if (this.#stopping) return { status: 'draining' };
    if (this.#ready.size === 0) return { status: 'starting' };
    const status = await this.status().catch(() => undefined);
    // Workers that are too busy to report still serve requests.
    if (status === undefined) return { status: 'ready' };
    return readinessOf(status.upstreams, status.loadingRevocations, status.missingCertificates);
  }

  /** Removes responses from the caches of all workers. Returns how many. */
  async purge(purge: Purge): Promise<number> {
    return (await this.#askAll<number>({ kind: 'purge', purge })).reduce((sum, count) => sum + count);
  }

  /**
   * Applies `config` in all workers or in none: all workers prepare the configuration first. Throws `CONFIG_INVALID`
   * with the error of a worker that cannot use it. Calls must not overlap.
   */
  async apply(config: Config): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#change = promise;
    try {
      await this.#prepareAndCommit(config);
    } finally {
      this.#change = undefined;
      resolve();
    }
  }

  async #prepareAndCommit(config: Config): Promise<void> {
    const dialogues = [...this.#ready.values()];
    const outcomes = await Promise.allSettled(dialogues.map((dialogue) => prepare(dialogue, config)));
    const failed = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failed !== undefined) {
      await tell(dialogues, { kind: 'abort' });
      throw new GrapevineError('CONFIG_INVALID', String((failed.reason as Error).message), { cause: failed.reason });
    }
    // Workers that are starting get this configuration, at the latest before they are treated as ready.
    this.#config = config;
    await tell(dialogues, { kind: 'commit' });
  }

  /** Tells every worker to check its files now. */
  reload(): void {
    for (const { process: child } of this.#ready.keys()) child.kill('SIGHUP');
  }

  /** Lets every worker drain, and waits until all have ended. */
  async stop(): Promise<void> {
    this.#stopping = true;
    const all = Object.values(cluster.workers ?? {}).filter((worker) => worker !== undefined);
    const ended = all.map(endOf);
    for (const { process: child } of all) child.kill('SIGTERM');
    await Promise.all(ended);
  }

  /** Resolves when the worker is ready. */
  async #startOne(): Promise<void> {
    const startedMs = performance.now();
    const worker = cluster.fork(this.#options.environment);
    let errors = '';
    const { process: child } = worker;
    if (child.stdout) relayLog(child.stdout, this.#options.logger);
    child.stderr?.on('data', (chunk: Buffer) => {
      errors = (errors + chunk.toString()).slice(-maxErrorChars);
      if (this.#ready.has(worker))
        this.#options.logger.warn({ output: chunk.toString() }, 'a worker wrote to standard error');
    });
    let sentConfig: Config | undefined;
    const answer = async (question: unknown): Promise<unknown> => {
      const parsed = questionSchema.parse(question);
      if (parsed.kind === 'points') return this.#points.take(parsed);
      if (parsed.kind === 'counted') return this.#count(worker, parsed.metrics);
      sentConfig = this.#config;
      return sentConfig;
    };
    // A write through one worker removes cached responses in all workers.
    const onNotice = (changedUris: readonly string[]): void => {
      for (const [other, its] of this.#ready) if (other !== worker) its.notify(changedUris);
    };
    const dialogue = new Dialogue(worker, { answer, onNotice });
    const ended = endOf(worker).then(() => dialogue.end());
    await new Promise<void>((resolve, reject) => {
      worker.on('message', (message: unknown) => {
        if (readySchema.safeParse(message).success) resolve();
      });
      // `ended` rejects if the system could not start the process.
      ended.then(() => reject(startFailure(errors)), reject);
    });
    // A change in progress does not include this worker.
    while (this.#change !== undefined || sentConfig !== this.#config) {
      await this.#change;
      if (sentConfig === this.#config) continue;
      sentConfig = this.#config;
      await prepare(dialogue, sentConfig).catch((error: unknown) => {
        // The worker already listens, and would serve clients with the old configuration.
        child.kill('SIGTERM');
        throw error;
      });
      await tell([dialogue], { kind: 'commit' });
    }
    this.#ready.set(worker, dialogue);
    void ended.then(() => this.#replace(worker, performance.now() - startedMs));
  }

  async #replace(worker: Worker, livedMs: number): Promise<void> {
    this.#ready.delete(worker);
    this.#counters.end(worker);
    if (livedMs > stableAfterMs) this.#restarts = 0;
    while (!this.#stopping) {
      const pauseMs = backoffMs(restartBackoff, this.#restarts++);
      this.#options.logger.error(
        { worker: worker.id, livedMs: Math.round(livedMs), pauseMs },
        'a worker ended and is replaced',
      );
      await delay(pauseMs);
      if (this.#stopping) return;
      try {
        return await this.#startOne();
      } catch (error) {
        this.#options.logger.error({ err: error }, 'a worker did not start');
      }
    }
  }

  /** Returns the answers that arrive in time. Throws `UNAVAILABLE` when no answer arrives. */
  async #askAll<Answer>(question: WorkerQuestion): Promise<readonly Answer[]> {
    const answers = await this.#askEach<Answer>(question);
    if (answers.size > 0) return [...answers.values()];
    throw new GrapevineError('UNAVAILABLE', 'No worker of the gateway responds.', { retryAfterSeconds: 1 });
  }

  /** Returns the answers of the workers that respond in time. Workers run the same program, so the type is known. */
  async #askEach<Answer>(question: WorkerQuestion): Promise<ReadonlyMap<Worker, Answer>> {
    const asked = [...this.#ready].map(async ([worker, dialogue]) => {
      const answer = await dialogue.askWithin(reportMs, question).catch(() => undefined);
      return answer === undefined ? [] : [[worker, answer as Answer] as const];
    });
    return new Map((await Promise.all(asked)).flat());
  }

  /** Ignores reports that arrive after a worker has ended, because they have already been counted. */
  #count(worker: Worker, metrics: MetricsAsJson): void {
    if (this.#ready.has(worker)) this.#counters.add(worker, metrics);
  }
}

/** Tells a worker to prepare `config`. Rejects with the worker's error. */
async function prepare(dialogue: Dialogue, config: Config): Promise<void> {
  const answer = await dialogue.askWithin(prepareMs, { kind: 'prepare', config } satisfies WorkerQuestion);
  if (answer === undefined) throw new Error(`a worker was not ready for it within ${prepareMs} ms`);
}

/**
 * Resolves when all workers have responded, or after a timeout. Workers that have ended are replaced by new workers,
 * which start with the current configuration.
 */
async function tell(dialogues: readonly Dialogue[], question: WorkerQuestion): Promise<void> {
  await Promise.allSettled(dialogues.map((dialogue) => dialogue.askWithin(reportMs, question)));
}

/** Resolves when a worker has ended and its last output has arrived, which can be later. */
async function endOf(worker: Worker): Promise<void> {
  const { stdout, stderr } = worker.process;
  const closed = [stdout, stderr].map((output) => (output?.closed === false ? once(output, 'close') : undefined));
  await Promise.all([worker.isDead() ? undefined : once(worker, 'exit'), ...closed]);
}

/** Returns the error that prevented a worker from starting, parsed from its output: `gateway: <message> [CODE]`. */
function startFailure(errors: string): Error {
  const [, message, code] = /^[\w-]+: ([\s\S]*) \[([A-Z_]+)\]\n$/.exec(errors) ?? [];
  if (message !== undefined && isErrorCode(code)) return new GrapevineError(code, message);
  return new Error(errors === '' ? 'a worker ended before it was ready' : errors);
}
