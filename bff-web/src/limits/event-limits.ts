import { countedBytes, stepBytes } from '@grapevine/bff-core/cluster-client/feeds/delivery-bytes.ts';
import type { SentParts } from '@grapevine/bff-core/cluster-client/feeds/subscription.ts';
import { ResultLimit, type ResultSize } from '@grapevine/bff-core/graphql/result-size.ts';
import type { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { ValidatedSubscriptionArgs } from 'graphql';
import { sentParts } from './sent-parts.ts';

/** The result of one event, before it is serialized. */
export interface MeasuredEvent {
  readonly size: ResultSize;
  /** Returns its JSON. Undefined for a result with errors. */
  readonly stringify: (() => string) | undefined;
}

/**
 * Keeps the events of one subscription within the limit of a response, and within the quota of its end user. The feed
 * has already charged an event's message to the quota, so only the rest of the result is charged here.
 */
export class EventLimits {
  readonly #limit: ResultLimit;
  readonly #quotas: Quotas;
  readonly #principal: string;
  /** Undefined for a service, which has no quota. */
  readonly #sent: SentParts | undefined;
  #uncounted = 0;

  constructor(identity: Identity, args: ValidatedSubscriptionArgs, maxBytes: number, quotas: Quotas) {
    this.#limit = new ResultLimit(identity, maxBytes);
    this.#quotas = quotas;
    this.#principal = identity.subject;
    this.#sent = isEndUser(identity) ? sentParts({ ...args, fragments: args.fragmentDefinitions }) : undefined;
  }

  /** Throws or rejects with `QUERY_TOO_COMPLEX` or `RATE_LIMITED` if the result of `event` must not be sent. */
  admit(event: unknown, result: MeasuredEvent): Promise<void> | undefined {
    const { characters } = result.size;
    if (this.#sent === undefined || characters > this.#limit.bytes) return void this.#requireWithinLimit(result);
    const ofFeed = countedBytes(event, this.#sent);
    const counted = Math.max(ofFeed, characters);
    this.#uncounted += counted - ofFeed;
    if (this.#uncounted < stepBytes) return void this.#finish(result, counted);
    // The quota is checked before any work on the texts, because one event reaches all subscriptions of a user at once.
    return this.#quotas.responseBytes
      .take(this.#principal, this.#takeUncounted())
      .then(() => this.#finish(result, counted));
  }

  /** Call it when the subscription has ended. */
  close(): void {
    if (this.#uncounted > 0) void this.#quotas.responseBytes.add(this.#principal, this.#takeUncounted());
  }

  /**
   * Checks the size limit, and adds to the next charge what the serialized result has beyond `counted`. Quotes and
   * escapes are known only after serializing.
   */
  #finish(result: MeasuredEvent, counted: number): void {
    this.#requireWithinLimit(result);
    this.#uncounted += Math.max(0, (result.stringify?.().length ?? result.size.bytes) - counted);
  }

  #requireWithinLimit({ size }: MeasuredEvent): void {
    if (size.exceeds(this.#limit.bytes)) throw this.#limit.refusal('an event');
  }

  #takeUncounted(): number {
    const bytes = this.#uncounted;
    this.#uncounted = 0;
    return bytes;
  }
}
