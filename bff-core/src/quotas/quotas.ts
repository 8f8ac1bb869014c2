import type { EndUsersConfig } from '@grapevine/shared/config/end-users-schema.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import { jsonBytesOf } from '../cluster-client/nodes/json-bytes.ts';
import { mayBeStored } from '../cluster-client/nodes/responses.ts';
import { Allowance } from './allowance.ts';
import type { Spend } from './parsing-points.ts';

/**
 * Reads of one end user that run at nodes at the same time. The size and cost of a read are known only afterwards, and
 * a node serves one read at a time.
 */
const maxRunningReads = 2;
/**
 * Milliseconds for which a read may wait for its turn. After a longer wait, the read would time out, which looks like a
 * fault of the node.
 */
const maxWaitMs = 5_000;

/**
 * Bytes of a refused publish that are charged as one message. A node takes up to 40 µs to read and check that many
 * bytes, and the quota for stored bytes is not charged for a refused publish.
 */
const bytesPerOperation = 1_024;

/**
 * What each end user may use of one BFF. Methods take the principal of an end user, and throw `RATE_LIMITED` above a
 * quota.
 */
export class Quotas {
  /** The bytes of responses to reads, and of the events of subscriptions. */
  readonly responseBytes: Allowance;
  /** Published messages and operations over WebSockets. */
  readonly operations: Allowance;
  /**
   * The messages that nodes examine for unread counts. The responses are small, so their bytes say nothing about that
   * work.
   */
  readonly countedMessages: Allowance;
  /**
   * The reads of subscriptions that are behind, at most one per subscription. These reads have separate turns, so that
   * requests for pages do not wait for them.
   */
  readonly catchUps = new Turns(maxRunningReads);
  readonly #storedBytes: readonly Allowance[];
  readonly #parsing: Allowance;
  /** Parses one input per end user at a time, so that each input is charged before the user's next one is admitted. */
  readonly #parsingTurns = new Turns(1);
  readonly #subscriptions: Quota;
  readonly #reads: Quota;
  readonly #turns = new Turns(maxRunningReads);
  readonly #limited: LimitedPrincipals;
  readonly #clock: Pick<Clock, 'monotonicMs'>;

  constructor(config: EndUsersConfig, limited: LimitedPrincipals, clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#limited = limited;
    const allowance = (option: keyof EndUsersConfig, what: string, seconds: number): Allowance =>
      new Allowance({ limit: `endUsers.${option}`, what, amount: config[option], seconds }, (principal, limit) =>
        limited.add(principal, limit),
      );
    this.responseBytes = allowance('responseBytesPer10Seconds', 'bytes of responses to one user in 10 s', 10);
    this.operations = allowance('operationsPerSecond', 'messages and operations of one user a second', 1);
    this.countedMessages = allowance('countedMessagesPer10Seconds', 'messages counted for one user in 10 s', 10);
    this.#parsing = allowance('parsingPerSecond', 'points for parsing the requests of one user a second', 1);
    this.#storedBytes = [
      allowance('storedBytesPerHour', 'bytes of messages from one user in an hour', 3_600),
      allowance('storedBytesPerDay', 'bytes of messages from one user in a day', 86_400),
    ];
    this.#subscriptions = new Quota('subscriptions (endUsers.maxSubscriptions)', config.maxSubscriptions);
    this.#reads = new Quota('waiting reads (endUsers.maxWaitingReads)', config.maxWaitingReads);
  }

  /**
   * Runs a publish as `store` does, and charges one operation per message. A publish that fails is charged by its size
   * if that costs more; see `bytesPerOperation`.
   */
  async publish<Result>(
    principal: string,
    { messages, bytes }: { readonly messages: number; readonly bytes: number },
    publish: () => Promise<Result>,
    spent?: (error: GrapevineError) => number,
  ): Promise<Result> {
    const deposit = Math.max(0, Math.floor(bytes / bytesPerOperation) - messages);
    await this.operations.take(principal, messages + deposit);
    const result = await this.store(principal, bytes, publish, spent);
    if (deposit > 0) await this.operations.giveBack(principal, deposit);
    return result;
  }

  /**
   * Runs a publish, and charges its `bytes`. After an error, only the bytes that `spent` returns stay charged: by
   * default all bytes, or none if it is certain that nothing was stored.
   */
  async store<Result>(
    principal: string,
    bytes: number,
    publish: () => Promise<Result>,
    spent = (error: GrapevineError): number => (mayBeStored(error) ? bytes : 0),
  ): Promise<Result> {
    const taken: Allowance[] = [];
    try {
      for (const allowance of this.#storedBytes) {
        await allowance.take(principal, bytes);
        taken.push(allowance);
      }
      return await publish();
    } catch (error) {
      const unused = error instanceof GrapevineError ? bytes - spent(error) : 0;
      if (unused > 0) for (const allowance of taken) await allowance.giveBack(principal, unused);
      throw error;
    }
  }

  /** Runs a read in its turn, and charges the size of its result as JSON. */
  async read<Result>(principal: string, read: () => Promise<Result>): Promise<Result> {
    const release = this.#hold(this.#reads, principal, 'endUsers.maxWaitingReads');
    const latestMs = this.#clock.monotonicMs() + maxWaitMs;
    return this.#turns
      .run(principal, async () => {
        await this.responseBytes.take(principal, 0);
        if (this.#clock.monotonicMs() > latestMs) throw this.#waitedTooLong(principal);
        const result = await read();
        await this.responseBytes.add(principal, jsonBytesOf(result));
        return result;
      })
      .finally(release);
  }

  /**
   * Runs `work`, which parses or validates input of any caller, and reports its points to `spend`. The points are
   * charged even if `work` throws. The calls for one caller run in their order. Work that `isFree` runs even if the
   * quota is used up.
   */
  parse<Result>(identity: Identity, work: (spend: Spend) => Result, isFree = false): Result | Promise<Result> {
    if (!isEndUser(identity)) return work(undefined);
    return this.#parsingTurns.run(identity.subject, async () => {
      if (!isFree) await this.#parsing.take(identity.subject, 0);
      return work((points) => void this.#parsing.add(identity.subject, Math.ceil(points)));
    });
  }

  /** Counts a subscription until the returned function is called, which must happen only once. */
  subscribe(principal: string): () => void {
    return this.#hold(this.#subscriptions, principal, 'endUsers.maxSubscriptions');
  }

  /** Like `subscribe`, for any caller: the subscriptions of services are not counted. */
  subscribeAs(identity: Identity): () => void {
    return isEndUser(identity) ? this.subscribe(identity.subject) : () => {};
  }

  #waitedTooLong(principal: string): GrapevineError {
    this.#limited.add(principal, 'endUsers.maxWaitingReads');
    const message = `The reads of one user take turns (endUsers.maxWaitingReads), and this one had none within ${maxWaitMs} ms.`;
    return new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 1 });
  }

  #hold(quota: Quota, principal: string, limit: string): () => void {
    try {
      return quota.take(principal);
    } catch (error) {
      this.#limited.add(principal, limit);
      throw error;
    }
  }
}
