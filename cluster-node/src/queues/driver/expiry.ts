import type { UnfinishedMessage, UnfinishedWork } from '../../storage/retention/unfinished-work.ts';
import type { QueueDriver } from './queue-driver.ts';

/** Messages that move to the dead letters at once: with the longest bodies, their copies take 16 MB. */
const maxMessages = 64;

/** How long retention waits for the records about them. Without enough voters, it tries again later. */
const waitMs = 2_000;

/** Keeps retention from erasing messages that no worker has processed. */
export class Expiry implements UnfinishedWork {
  readonly #driver: QueueDriver;

  constructor(driver: QueueDriver) {
    this.#driver = driver;
  }

  get isKnown(): boolean {
    return this.#driver.hasStarted;
  }

  isNeeded(topic: string, message: Pick<UnfinishedMessage, 'origin' | 'seq'>): boolean {
    return !this.isKnown || this.#driver.queues.known.groups.isNeeded(topic, message);
  }

  async expire(messages: readonly UnfinishedMessage[]): Promise<boolean> {
    if (!this.isKnown) return false;
    const { queues } = this.#driver;
    const byGroup = Map.groupBy(
      messages.flatMap(({ topic, ...place }) =>
        queues.known.groups.needing(topic, place).map((group) => ({ group, place })),
      ),
      ({ group }) => group,
    );
    const counts = Array.from(byGroup, async ([group, needed]) => {
      const places = needed.slice(0, maxMessages).map(({ place }) => place);
      const response = await this.#driver.request({ type: 'expire', group, places }, AbortSignal.timeout(waitMs));
      return response.type === 'expired' ? response.count : 0;
    });
    return (await Promise.all(counts)).some((count) => count > 0);
  }
}
