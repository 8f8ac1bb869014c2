import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { QueueCalls } from './queue-calls.ts';

export type OwnerCalls = Pick<QueueCalls, 'callOwner'>;

/** A client that waits for some jobs. */
export interface JobListener {
  readonly ids: readonly string[];
  /** The client's jobs with these ids have to be read again. */
  changed(ids: readonly string[]): void;
}

/** The most groups that one process follows. Each group takes a connection to its owner. */
const maxGroups = 1_000;
/**
 * The most groups in which one principal can wait for jobs. Without this limit, an end user whose scope has a pattern
 * of topics could use up `maxGroups`.
 */
const maxGroupsOfPrincipal = 100;
/** How long the owner waits for a change before it responds, in milliseconds. */
const waitMs = 20_000;
/** Time between two requests, in milliseconds, so that the changes of a busy group share requests. */
const gatherMs = 20;
/** Time until the next request after a failure, in milliseconds. */
const retryMs = 1_000;

interface Followed {
  /** The listeners by the id of a job. */
  readonly listeners: Map<string, Set<JobListener>>;
  readonly stop: AbortController;
}

/** Learns which jobs have changed, with one long poll per group, however many clients wait. */
export class JobFollowers {
  readonly #calls: OwnerCalls;
  readonly #clock: Clock;
  readonly #identity: Identity;
  readonly #groups = new Map<string, Followed>();
  /** For each principal, the number of its listeners by group. */
  readonly #waiting = new Map<string, Map<string, number>>();

  constructor(calls: OwnerCalls, clock: Clock, subject: string) {
    this.#clock = clock;
    this.#calls = calls;
    this.#identity = { subject, scopes: ['queues:work', 'messages:read'] };
  }

  /**
   * Adds a listener, and reports all its jobs as changed once, because they may have changed just before. Returns a
   * function that removes the listener. Throws `RATE_LIMITED` and `OVERLOADED`.
   */
  add(principal: string, group: string, listener: JobListener): () => void {
    const own = this.#waiting.get(principal);
    if (own !== undefined && !own.has(group) && own.size >= maxGroupsOfPrincipal) {
      const detail = `This principal already waits for jobs of ${maxGroupsOfPrincipal} groups.`;
      throw new GrapevineError('RATE_LIMITED', detail, { retryAfterSeconds: 1 });
    }
    const known = this.#groups.get(group);
    const { listeners, stop } = known ?? this.#start(group);
    this.#count(principal, group, 1);
    for (const id of listener.ids) listeners.getOrInsertComputed(id, () => new Set()).add(listener);
    // The first response for a new group reports all jobs.
    if (known !== undefined) listener.changed(listener.ids);
    return () => {
      this.#count(principal, group, -1);
      for (const id of listener.ids) {
        listeners.get(id)?.delete(listener);
        if (listeners.get(id)?.size === 0) listeners.delete(id);
      }
      if (listeners.size > 0) return;
      stop.abort();
      this.#groups.delete(group);
    };
  }

  #count(principal: string, group: string, change: number): void {
    const own = this.#waiting.getOrInsertComputed(principal, () => new Map());
    own.set(group, (own.get(group) ?? 0) + change);
    if (own.get(group) === 0) own.delete(group);
    if (own.size === 0) this.#waiting.delete(principal);
  }

  #start(group: string): Followed {
    if (this.#groups.size >= maxGroups) {
      const detail = `Clients of this instance already wait for jobs of ${maxGroups} groups.`;
      throw new GrapevineError('OVERLOADED', detail, { retryAfterSeconds: 1 });
    }
    const followed = { listeners: new Map(), stop: new AbortController() };
    this.#groups.set(group, followed);
    void this.#follow(group, followed);
    return followed;
  }

  async #follow(group: string, { listeners, stop: { signal } }: Followed): Promise<void> {
    let after: string | undefined;
    while (!signal.aborted) {
      // After a failure, the listeners read their jobs, and so get the error themselves if the failure lasts.
      const changes = await this.#calls
        .callOwner({ identity: this.#identity, signal }, 'jobChanges', { group, after, waitMs })
        .catch(() => undefined);
      after = changes?.cursor;
      for (const id of changes?.ids ?? listeners.keys()) {
        for (const listener of listeners.get(id) ?? []) listener.changed([id]);
      }
      await pause(changes === undefined ? retryMs : gatherMs, signal, this.#clock);
    }
  }
}
