import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { repeat } from '@grapevine/shared/ports/clock.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Refusal } from '../../core/events.ts';
import { slotOf } from '../../core/ownership/slots.ts';
import type { QueueDriver, QueueNode, QueueRequest, QueueResponse } from '../queue-driver.ts';

interface OwnerRequestsParts {
  readonly driver: QueueDriver;
  readonly node: Pick<QueueNode, 'members'>;
}

/** How long a request waits for an owner at least. The first owner of a group needs some milliseconds. */
const ownerWaitMs = 2_000;
/**
 * Time between two attempts of a request that found no owner, at first and at most: the first owner of a group needs
 * some milliseconds, and a takeover needs seconds.
 */
const firstRetryMs = 5;
const retryMs = 100;
/** How long a response waits until enough voters have its records. BFFs wait for 10 s. */
const confirmationMs = 8_000;

/**
 * Sends requests that only the owner of a group can serve to the core. Waits while there is no owner, and throws
 * refusals as errors for callers.
 */
export class OwnerRequests {
  readonly #parts: OwnerRequestsParts;

  constructor(parts: OwnerRequestsParts) {
    this.#parts = parts;
  }

  /** A node that has just started still reads the records of the queues. Waits a short time for that. */
  async waitForStart(): Promise<void> {
    const { clock } = this.#parts.driver;
    const deadlineMs = clock.monotonicMs() + ownerWaitMs;
    while (!this.#parts.driver.hasStarted && clock.monotonicMs() < deadlineMs) await pause(retryMs, undefined, clock);
  }

  /**
   * Like `request`, for requests that are complete once a majority of the voters has their records. `beforeAttempt` can
   * end the wait for an owner by throwing.
   */
  confirmed(request: QueueRequest, beforeAttempt?: () => void): Promise<QueueResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<QueueResponse>();
    const { driver } = this.#parts;
    let waitedMs = 0;
    const check = (): void => {
      waitedMs += ownerWaitMs;
      // If this node is cut off, the worker should go to the next owner.
      const isCutOff = driver.hasStarted && !driver.isWorthWaiting(request.group);
      if (waitedMs < confirmationMs && !isCutOff) return;
      timer.close();
      reject(notConfirmed());
    };
    const timer = repeat(driver.clock, check, ownerWaitMs);
    const attempt = (): QueueRequest => {
      beforeAttempt?.();
      return request;
    };
    void this.request(attempt, 0, [])
      .then(resolve, reject)
      .then(() => timer.close());
    return promise;
  }

  /**
   * Waits while the group has no owner, for `waitMs` or a little longer. The only refusal that it returns is
   * `abandoned`.
   */
  async request(request: () => QueueRequest, waitMs: number, signals: readonly AbortSignal[]): Promise<QueueResponse> {
    const { clock } = this.#parts.driver;
    const startedMs = clock.monotonicMs();
    for (let retry = 0; ; retry++) {
      const attempt = request();
      const { group } = attempt;
      this.#requireFirstOwner(group);
      const response = await this.#parts.driver.request(attempt, ...signals);
      if (response.type !== 'refused') return response;
      const { why, owner, failure } = response;
      if (failure !== undefined) throw failure;
      if (why === 'abandoned') return response;
      const error = this.#errorOf(group, why, owner);
      const maxWaitMs = error.code === 'UNAVAILABLE' ? Math.max(waitMs, ownerWaitMs) : ownerWaitMs;
      const isTemporary = error.code === 'UNAVAILABLE' || error.code === 'NO_QUORUM';
      // The next owner may know of leases for this request. An error makes the BFF abandon them.
      const mayHaveLeased = attempt.type === 'lease' && why === 'not-confirmed';
      const isEnded = mayHaveLeased || signals.some(({ aborted }) => aborted);
      if (!isTemporary || isEnded || clock.monotonicMs() - startedMs >= maxWaitMs) throw error;
      const pauseMs = backoffMs({ firstMs: firstRetryMs, maxMs: retryMs }, retry);
      await pause(pauseMs, AbortSignal.any([...signals]), clock);
    }
  }

  /** Gives the group an owner if the group has no owner, and throws `NOT_OWNER` if the owner is another node. */
  async requireOwnership(group: string): Promise<void> {
    // An empty request changes nothing.
    await this.confirmed({ type: 'extend', group, receipts: [] });
  }

  /** Throws `NOT_OWNER` if another node is known to own the group. */
  requireNoOtherOwner(group: string): void {
    const { driver } = this.#parts;
    const owner = this.#otherOwner(driver.queues.ownerOf(group));
    if (owner !== undefined && driver.hasQuorum) throw notOwner(group, owner);
  }

  /**
   * The node that should own a group has to be the first to claim it: if another node claimed it first, the group would
   * change its owner immediately, and its workers would wait for two seconds.
   */
  #requireFirstOwner(group: string): void {
    const { driver } = this.#parts;
    const owner = driver.queues.ownerOf(group) === undefined ? driver.firstOwnerOf(slotOf(group)) : undefined;
    if (owner !== undefined && owner !== driver.nodeName) throw notOwner(group, owner);
  }

  #errorOf(group: string, why: Exclude<Refusal, 'abandoned'>, origin: string | undefined): GrapevineError {
    const { driver } = this.#parts;
    const retry = { retryAfterSeconds: 1 };
    switch (why) {
      case 'too-many':
        return new GrapevineError('OVERLOADED', `Too many requests are waiting for the owner of ${group}.`, retry);
      case 'different-topics':
        return new GrapevineError(
          'GROUP_IN_USE',
          `The group ${group} has other topics, another filter or another order, and has workers or has processed or skipped messages.`,
        );
      case 'forbidden-limit':
        return new GrapevineError(
          'FORBIDDEN',
          `maxDepth makes publishes to the topics of the group ${group} fail. Setting it, or changing the topics or the filter of a group that has it, requires messages:write:TOPIC or queues:work:TOPIC for each.`,
        );
      case 'in-use':
        return new GrapevineError('DEAD_LETTER_IN_USE', 'Another request or a worker has this dead letter.', retry);
      case 'no-group':
        return new GrapevineError('NO_GROUP', `There is no group ${group}.`);
      case 'store-failed':
        return new GrapevineError(
          'UNAVAILABLE',
          'The disk of this node refused the records, or a dead letter needs its body from the archive. Repeat the request.',
          retry,
        );
      case 'no-quorum':
        return noQuorum(driver);
      case 'not-confirmed':
        return notConfirmed();
      case 'not-owner':
      case 'no-owner': {
        if (!driver.hasQuorum) return noQuorum(driver);
        if (!driver.hasOwners) return noFitVoter(group);
        const owner = this.#otherOwner(origin);
        return owner === undefined ? noOwner(group) : notOwner(group, owner);
      }
    }
  }

  /** Returns the name of the node with the origin of an owner, unless that node is this node, or is not alive. */
  #otherOwner(origin: string | undefined): string | undefined {
    const { driver, node } = this.#parts;
    const name = node.members().find((member) => member.origin === origin && member.state === 'alive')?.name;
    return name === driver.nodeName ? undefined : name;
  }
}

function notOwner(group: string, owner: string): GrapevineError {
  const detail = `The node ${owner} is the owner of ${group}.`;
  return new GrapevineError('NOT_OWNER', detail, { extensions: { owner } });
}

function noOwner(group: string): GrapevineError {
  return new GrapevineError('UNAVAILABLE', `No node is the owner of ${group} yet; one is about to take over.`, {
    retryAfterSeconds: 1,
  });
}

function noFitVoter(group: string): GrapevineError {
  const detail = `No voter is eligible to own ${group} at present. \`grapevine status\` names the reason and the remedy.`;
  return new GrapevineError('UNAVAILABLE', detail, { retryAfterSeconds: 1 });
}

function notConfirmed(): GrapevineError {
  const found = 'A majority of the voters has not confirmed this in time.';
  return new GrapevineError('NO_QUORUM', `${found} It may still happen; repeating the request is harmless.`, {
    retryAfterSeconds: 1,
  });
}

export function noQuorum({ nodeName, hasQuorum, missingVoters }: QueueDriver): GrapevineError {
  const found = `The node ${nodeName} does not reach a majority of the voters.`;
  return new GrapevineError('NO_QUORUM', hasQuorum ? found : `${found} ${missingVoters}`, {
    retryAfterSeconds: 1,
  });
}
