import type { Grapevine } from '@grapevine/client/connect.ts';
import type { IncomingConfig } from '@grapevine/shared/config/schema.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { clusterName } from '../cluster-name.ts';
import { type CopyingPorts, RouteRun } from '../route-run.ts';
import type { Health } from '../route-state.ts';
import { CopyIntents } from './copy-intents.ts';
import { InOrderPublisher } from './in-order-publisher.ts';
import { IncomingDrafts } from './incoming-drafts.ts';
import { OwnKeys } from './own-keys.ts';
import { reshapeDrafts } from './reshape-drafts.ts';
import { type Progress, progressAt, SavedPosition } from './saved-position.ts';
import type { Copied, Delay, ReceiptTopic, Source, SourceMessage, Start } from './source.ts';

export interface IncomingPorts extends CopyingPorts {
  readonly grapevine: Pick<Grapevine, 'messages' | 'publish' | 'publishAll'>;
  /** Connects to the other system. */
  readonly openSource: (start: Start, receipts: ReceiptTopic) => Promise<Source>;
}

export interface IncomingReport {
  readonly name: string;
  readonly direction: 'in';
  readonly state: Health['state'] | 'delayed';
  /** Why it is failing or delayed. */
  readonly reason?: string;
  /** Everything up to here is copied. */
  readonly position?: string;
}

/**
 * Time for a route that stops to finish its batch, and to save its position, in milliseconds. Otherwise its successor
 * would apply changed expressions to messages that were handled already.
 */
const finishMs = 3_000;
const saveMs = 2_000;

/**
 * Publishes the messages of another system in their order, until it is stopped. Each message has an idempotency key
 * made from its position, so that none is stored twice.
 */
export class IncomingRoute implements Stoppable {
  readonly name: string;
  readonly #config: IncomingConfig;
  readonly #ports: IncomingPorts;
  readonly #run: RouteRun;
  readonly #intents: CopyIntents;
  readonly #receipts: ReceiptTopic;
  /** Ends publishes. */
  readonly #cancelling = new AbortController();
  /** Where a new route begins. */
  #start: Start;
  #progress: Progress | undefined;
  #delay: Delay | undefined;

  /** Starts immediately. */
  constructor(name: string, config: IncomingConfig, ports: IncomingPorts) {
    this.name = name;
    this.#config = config;
    this.#ports = ports;
    this.#intents = new CopyIntents(`bridge/${name}`);
    this.#receipts = { name: `bridge/${name}.receipts`, grapevine: ports.grapevine };
    this.#start = startOf(config);
    this.#run = new RouteRun(name, ports, (run) => this.#copy(run));
  }

  async report(): Promise<IncomingReport> {
    const position = this.#progress === undefined ? {} : { position: this.#progress.position };
    const state = this.#delay ? ({ state: 'delayed', reason: this.#delay.reason } as const) : this.#run.state.health;
    return { name: this.name, direction: 'in', ...state, ...position };
  }

  async stop(): Promise<void> {
    const timer = setTimeout(() => this.#cancelling.abort(), finishMs);
    await this.#run.stop();
    clearTimeout(timer);
  }

  async #copy(run: RouteRun): Promise<void> {
    const { signal } = run;
    const { signal: cancelled } = this.#cancelling;
    const { grapevine, openSource, evaluate, clock, metrics, logger } = this.#ports;
    if (this.#start === 'new') {
      // If the source is unreachable, the next attempt copies what arrives in the meantime.
      this.#start = new Date(clock.wallMs());
      // Finds the end before the calls to the gateway, which can take long.
      this.#start = await this.#findEnd();
    }
    const cluster = await clusterName(grapevine, clock.wallMs());
    const topic = `bridge/${this.name}`;
    const saved = await SavedPosition.read(topic, grapevine, clock);
    const before = saved.resume(this.#progress);
    const hasLostCopied = await this.#hasLost(await this.#intents.readAfter(before, grapevine));
    const source = await openSource(before ?? this.#start, this.#receipts);
    if (source.warning !== undefined) logger.warn(source.warning);
    // A source that waits for messages ends its wait when it is closed.
    const close = (): void => void source.close().catch(() => undefined);
    signal.addEventListener('abort', close);
    const publisher = new InOrderPublisher(topic, this.#config, grapevine, logger);
    try {
      const advance = async (progress: Progress): Promise<void> => {
        await publisher.publishOwn(saved.drafts(progress), cancelled);
        this.#progress = progress;
        source.acknowledge?.(progress);
      };
      if (before !== undefined && before.position !== source.start.position) {
        logger.warn({ position: before.position }, 'the source has lost the last copied message; the route goes back');
      }
      const keys = new OwnKeys(this.name, this.#config, this.#ports);
      let progress = await keys.review(progressAt(source, before, source.isRenumbered || hasLostCopied), !before);
      await advance(progress);
      const { receiptOf } = source;
      for (let reading: ReturnType<Source['next']> | undefined; !signal.aborted;) {
        const messages: readonly SourceMessage[] = await (reading ?? source.next());
        this.#setDelay(source.delay);
        // The next messages arrive while these are published.
        reading = receiptOf === undefined ? source.next() : undefined;
        reading?.catch(() => undefined);
        if (messages.length > 0) progress = await keys.review(progress);
        const arrived = new IncomingDrafts(progress, this.#config, cluster).draftsOf(messages);
        const publications = evaluate === undefined ? arrived : await reshapeDrafts(arrived, evaluate, signal);
        await publisher.publishOwn(this.#intents.drafts(progress, messages.at(-1)), cancelled);
        const rejected = await (receiptOf === undefined
          ? publisher.publish(publications, cancelled)
          : publisher.publishWithReceipts(publications, { count: messages.length, receiptOf }, cancelled));
        metrics.count(this.name, 'copied', publications.length - rejected);
        metrics.count(this.name, 'rejected', rejected);
        metrics.count(this.name, 'returned', messages.length - arrived.length);
        metrics.count(this.name, 'filtered', arrived.length - publications.length);
        const { position, mark, anchors } = messages.at(-1) ?? progress;
        progress = { ...progress, position, mark, anchors };
        await advance(progress);
        run.succeeded();
      }
    } finally {
      signal.removeEventListener('abort', close);
      close();
      this.#setDelay(undefined);
      const last = signal.aborted && this.#progress !== undefined ? saved.lastDrafts(this.#progress) : [];
      await publisher.publishOwn(last, AbortSignal.timeout(saveMs));
    }
  }

  #setDelay(delay: Delay | undefined): void {
    this.#delay = delay;
    this.#ports.metrics.setDelay(this.name, delay?.seconds);
  }

  /**
   * Returns the current end of the stream. Unlike a start time, a position depends neither on a clock nor on ids that
   * are made from a clock.
   */
  async #findEnd(): Promise<Copied> {
    const source = await this.#ports.openSource('new', this.#receipts);
    await source.close();
    return { place: source.place, ...source.start };
  }

  /** Whether the stream has lost this message, so that another message can get its position. */
  async #hasLost(message: Copied | undefined): Promise<boolean> {
    if (message === undefined) return false;
    const source = await this.#ports.openSource(message, this.#receipts);
    await source.close();
    return source.isRenumbered;
  }
}

function startOf({ postgres, start = postgres === undefined ? 'new' : 'all' }: IncomingConfig): Start {
  return start === 'new' || start === 'all' ? start : new Date(start);
}
