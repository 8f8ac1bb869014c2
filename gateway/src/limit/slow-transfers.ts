import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import { LinkedList, ListEntry } from '../collections/linked-list.ts';
import type { EdgeResponse, RequestContext, Slots } from '../request/request-context.ts';
import { rateKeyOf } from './address-key.ts';

/**
 * A response has stalled if its client has taken nothing between two checks. Most responses end before the first check.
 */
const checkMs = 1_000;
/**
 * The share of a limit's slots that the slow transfers of one address may keep, even when other addresses need slots.
 */
const share = 1 / 10;

class Transfer extends ListEntry {
  readonly context: RequestContext;
  readonly response: EdgeResponse;
  /** `bytesWritten` at the last check, if the response was waiting for its client then. */
  waitedAt: number | undefined = undefined;

  constructor(context: RequestContext, response: EdgeResponse) {
    super();
    this.context = context;
    this.response = response;
  }

  /**
   * Whether the transfer is a stalled download, or an upload that has outlasted the timeout, with or without progress.
   */
  get isSlow(): boolean {
    const isStalledDownload = this.response.writableLength > 0 && this.response.bytesWritten === this.waitedAt;
    const isLongUpload = this.context.longUpload?.complete === false;
    return !this.context.finished && (isStalledDownload || isLongUpload);
  }
}

/**
 * Keeps one address from taking all slots of a limit with responses that it does not read. Refusing the address's
 * requests would not do, because a client can send all its requests before the first response stalls. So the stalled
 * downloads are broken off, but only when another address needs their slots. The same holds for uploads that have
 * outlasted the timeout of a request.
 */
export class SlowTransfers {
  readonly #clock: Clock;
  readonly #open = new LinkedList<Transfer>();
  /** The slow transfers at the last check, by address. The address with the most slow transfers comes first. */
  #slow: readonly (readonly [string, readonly Transfer[]])[] = [];
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Watches the response until its request has finished. */
  watch(context: RequestContext, response: EdgeResponse): void {
    const entry = new Transfer(context, response);
    this.#open.add(entry);
    context.onFinished.push(() => this.#open.delete(entry));
    this.#timer ??= this.#clock.setTimer(() => this.#check(), checkMs).unref();
  }

  /** Frees one of `slots`, which are all taken, for a request from `address`. Returns whether that was possible. */
  freeSlot(address: string, slots: Slots): boolean {
    const own = rateKeyOf(address);
    const kept = Math.max(1, Math.floor(slots.size * share));
    for (const [key, all] of this.#slow) {
      if (key === own || all.length <= kept) break;
      const holding = all.filter((one) => one.isSlow && slots.isHeldBy(one.context));
      for (const { context, response } of holding.slice(kept)) {
        response.destroy();
        // The event `close` would release the transfer's slot too late for the new request.
        context.finish();
        if (slots.hasFreeSlot()) return true;
      }
    }
    return false;
  }

  stop(): void {
    this.#timer?.close();
  }

  #check(): void {
    const byAddress = new Map<string, Transfer[]>();
    for (const entry of this.#open) {
      const { context, response } = entry;
      if (entry.isSlow) byAddress.getOrInsert(rateKeyOf(context.address), []).push(entry);
      entry.waitedAt = response.writableLength > 0 ? response.bytesWritten : undefined;
    }
    this.#slow = [...byAddress].sort(([, a], [, b]) => b.length - a.length);
    this.#timer = this.#open.size === 0 ? undefined : this.#clock.setTimer(() => this.#check(), checkMs).unref();
  }
}
