import { GrapevineError } from '../errors/grapevine-error.ts';
import type { Identity } from '../identity/identity.ts';
import { pause } from './pause.ts';
import type { QueueCalls } from './queue-calls.ts';

export type OwnerCalls = Pick<QueueCalls, 'callOwner'>;

/** A client that waits for some jobs. */
export interface JobListener {
  readonly ids: readonly string[];
  /** These of its jobs have to be read again. */
  changed(ids: readonly string[]): void;
}

/** Groups that one process follows. Each takes a connection to its owner. */
const maxGroups = 1_000;
/** How long the owner waits for a change before it responds, in milliseconds. */
const waitMs = 20_000;
/** Time between two requests, in milliseconds, so that the changes of a busy group share requests. */
const gatherMs = 20;
/** Time until the next request after a failure, in milliseconds. */
const retryMs = 1_000;

interface Followed {
  /** By the id of a job. */
  readonly listeners: Map<string, Set<JobListener>>;
  readonly stop: AbortController;
}

/** Learns which jobs have changed, with one long poll for each group, however many clients wait. */
export class JobFollowers {
  readonly #calls: OwnerCalls;
  readonly #identity: Identity;
  readonly #groups = new Map<string, Followed>();

  constructor(calls: OwnerCalls, subject: string) {
    this.#calls = calls;
    this.#identity = { subject, scopes: ['queues:work', 'messages:read'] };
  }

  /** Reports all its jobs once, because they may have changed just before. Returns a function that removes the listener. Throws `OVERLOADED`. */
  add(group: string, listener: JobListener): () => void {
    const known = this.#groups.get(group);
    const { listeners, stop } = known ?? this.#start(group);
    for (const id of listener.ids) listeners.getOrInsertComputed(id, () => new Set()).add(listener);
    // The first response for a new group reports all jobs.
    if (known !== undefined) listener.changed(listener.ids);
    return () => {
      for (const id of listener.ids) {
        listeners.get(id)?.delete(listener);
        if (listeners.get(id)?.size === 0) listeners.delete(id);
      }
      if (listeners.size > 0) return;
      stop.abort();
      this.#groups.delete(group);
    };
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
      // After a failure, the listeners read their jobs, and so get the error if it lasts.
      const changes = await this.#calls
        .callOwner({ identity: this.#identity, signal }, 'jobChanges', { group, after, waitMs })
        .catch(() => undefined);
      after = changes?.cursor;
      for (const id of changes?.ids ?? listeners.keys()) {
        for (const listener of listeners.get(id) ?? []) listener.changed([id]);
      }
      await pause(changes === undefined ? retryMs : gatherMs, signal);
    }
  }
}
