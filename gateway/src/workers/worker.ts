import cluster from 'node:cluster';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { fileInventory } from '@grapevine/shared/files/file-inventory.ts';
import { z } from 'zod';
import type { GatewayStatus } from '../admin/admin.ts';
import { type Purge, purgeSchema } from '../cache/purge.ts';
import type { PreparedChange } from '../reload/generation.ts';
import { Dialogue } from './dialogue.ts';
import type { MetricsAsJson } from './report.ts';

/** Longest time for a worker that ends to report its last metrics to the primary. */
const handOverMs = 1_000;

/**
 * Questions that the primary sends to a worker. A configuration is first prepared and then committed, so that all
 * workers change together.
 */
const questionSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.enum(['status', 'metrics', 'files', 'commit', 'abort']) }),
  z.object({ kind: z.literal('purge'), purge: purgeSchema }),
  z.object({ kind: z.literal('prepare'), config: z.unknown() }),
]);
export type WorkerQuestion = z.infer<typeof questionSchema>;

/** Handles the primary's questions. */
export interface WorkerHandlers {
  status(): GatewayStatus;
  metrics(): Promise<MetricsAsJson>;
  /** Removes responses from the cache. Returns how many. */
  purge(purge: Purge): Promise<number>;
  prepare(config: Config): Promise<PreparedChange>;
  /** Removes the cached responses that writes through another worker have made outdated. */
  receive(changedUris: readonly string[]): void;
}

/** A worker's connection to the primary. */
export class Primary {
  readonly dialogue: Dialogue;
  #handlers: WorkerHandlers | undefined;
  /**
   * The change that is being prepared. The primary may abort this change, and send the next change, before the
   * preparation has ended.
   */
  #prepared: Promise<PreparedChange> | undefined;

  constructor() {
    const { worker } = cluster;
    if (worker === undefined) throw new Error('this process is not a worker');
    this.dialogue = new Dialogue(worker, {
      answer: (question) => this.#handle(questionSchema.parse(question)),
      onNotice: (notice) => this.#handlers?.receive(notice),
    });
  }

  /** Returns the current configuration, which may differ from the file. */
  async config(): Promise<Config> {
    // The primary runs the same program and has checked the configuration.
    return (await this.dialogue.ask({ kind: 'config' })) as Config;
  }

  /** Handles the primary's questions from now on. */
  serve(handlers: WorkerHandlers): void {
    this.#handlers = handlers;
  }

  /** Reports the metrics since the last report to the primary, before this worker ends. */
  async handOver(metrics: MetricsAsJson): Promise<void> {
    // If the primary has ended, the metrics are lost.
    await this.dialogue.askWithin(handOverMs, { kind: 'counted', metrics }).catch(() => undefined);
  }

  async #handle(question: WorkerQuestion): Promise<unknown> {
    if (this.#handlers === undefined) throw new Error('the worker is starting');
    switch (question.kind) {
      case 'status':
      case 'metrics':
        return this.#handlers[question.kind]();
      case 'files':
        return fileInventory.report();
      case 'purge':
        return this.#handlers.purge(question.purge);
      case 'prepare':
        void this.#finishChange('abort');
        this.#prepared = this.#handlers.prepare(question.config as Config);
        await this.#prepared;
        return null;
      case 'commit':
      case 'abort':
        await this.#finishChange(question.kind);
        return null;
    }
  }

  async #finishChange(outcome: keyof PreparedChange): Promise<void> {
    const preparing = this.#prepared;
    this.#prepared = undefined;
    // If preparing has failed, the primary already got that error in response to `prepare`.
    const change = await preparing?.catch(() => undefined);
    change?.[outcome]();
  }
}
