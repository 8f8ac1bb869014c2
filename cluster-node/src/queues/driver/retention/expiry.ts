import { timeoutSignal } from '@grapevine/shared/ports/clock.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { UnfinishedMessage, UnfinishedWork } from '../../../retention/unfinished-work.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import type { Views } from '../../../views/views.ts';
import type { QueueDriver } from '../queue-driver.ts';

/** The most messages that become dead letters in one write. */
const maxMessages = 64;
/** A write ends once its bodies have this many bytes, because the dead letters must fit the smallest disk reserve. */
const maxBytes = 512 * 1024;

/** How long retention waits until the dead letters are recorded. Without enough voters, it tries again later. */
const waitMs = 2_000;

/** Keeps retention from erasing messages that no worker has processed. */
export class Expiry implements UnfinishedWork {
  readonly #driver: QueueDriver;
  readonly #views: Pick<Views, 'entry'>;

  constructor(driver: QueueDriver, views: Pick<Views, 'entry'>) {
    this.#driver = driver;
    this.#views = views;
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
      messages.flatMap(({ topic, ...position }) =>
        queues.known.groups.needing(topic, position).map((group) => ({ group, position })),
      ),
      ({ group }) => group,
    );
    const counts = Array.from(byGroup, async ([group, needed]) => {
      const positions = this.#firstOf(
        group,
        needed.map(({ position }) => position),
      );
      const response = await this.#driver.request(
        { type: 'expire', group, positions },
        timeoutSignal(this.#driver.clock, waitMs),
      );
      return response.type === 'expired' ? response.count : 0;
    });
    return (await Promise.all(counts)).some((count) => count > 0);
  }

  /**
   * Returns the messages for one write. Messages that a worker is processing will stay, so their bytes do not count.
   */
  #firstOf(group: string, positions: readonly LogPosition[]): LogPosition[] {
    const first = positions.slice(0, maxMessages);
    let bytes = 0;
    const last = first.findIndex((position) => {
      if (this.#driver.queues.isWorkedOn(group, position)) return false;
      const entry = unlessCorrupted(() => this.#views.entry(position.origin, position.seq))?.entry;
      if (entry !== undefined) bytes += entry.body === undefined ? entry.bodyLength : entry.body.length;
      return bytes >= maxBytes;
    });
    return last === -1 ? first : first.slice(0, last + 1);
  }
}
