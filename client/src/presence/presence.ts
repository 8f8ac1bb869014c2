import { documents } from '../documents/documents.ts';
import { randomKey } from '../message.ts';
import { resubscribe, type Transports } from '../transport/resubscribe.ts';
import { pause, reasonOf } from '../transport/retry.ts';
import { endedBy } from '../transport/when-aborted.ts';
import {
  type ChangeData,
  changesBetween,
  listAfter,
  type Member,
  type MemberChanges,
  type MemberList,
} from './member-list.ts';
import { asJson } from './signals.ts';

/**
 * Least time between two changes of a member's state, in milliseconds. A change is two messages on the WebSocket, and
 * the server takes 20 a second.
 */
const changeGapMs = 125;

export interface PresenceOptions<State = unknown> {
  /**
   * What other members see of this client: a small JSON value. Without a state, the client sees the members but is not
   * a member.
   */
  readonly state?: State;
  /** Aborts the call. After the call has returned, aborting leaves the topic. */
  readonly signal?: AbortSignal | undefined;
}

export interface PresenceChange<State = unknown> extends MemberChanges<State> {
  /** The list and the count after the change. */
  readonly members: readonly Member<State>[];
  readonly count: number;
}

/** Who is in a topic. It keeps itself up to date, and joins again after a lost connection. */
export class Presence<State = unknown> {
  readonly #transports: Transports;
  readonly #topic: string;
  readonly #ended: AbortController;
  readonly #session = randomKey();
  #list: MemberList<State> = new Map();
  #members: readonly Member<State>[] = [];
  /** Undefined until the server has sent the members. */
  #count: number | undefined;
  #id: string | undefined;
  /** Ends the subscription by which this client is present. */
  #joined: AbortController | undefined;
  #updates: Promise<unknown> = Promise.resolve();
  #lastUpdate = 0;
  #nextChangeMs = 0;
  #failure: { readonly error: unknown } | undefined;
  /** Called once, at the next change or at the end. */
  #waiting: (() => void)[] = [];

  /** Resolves when `members` has the current members, including this client unless the list is full. */
  static async open<State>(
    transports: Transports,
    topic: string,
    state: State | undefined,
    ended: AbortController,
  ): Promise<Presence<State>> {
    const presence = new Presence<State>(transports, topic, ended);
    presence.#watch().catch((error: unknown) => presence.#fail(error));
    if (state !== undefined) await presence.update(state).catch((error: unknown) => presence.#fail(error));
    while (!presence.#isComplete && !ended.signal.aborted) await presence.#changed();
    if (ended.signal.aborted) throw presence.#failure?.error ?? reasonOf(ended.signal);
    return presence;
  }

  private constructor(transports: Transports, topic: string, ended: AbortController) {
    this.#transports = transports;
    this.#topic = topic;
    this.#ended = ended;
    ended.signal.addEventListener('abort', () => this.#wake());
  }

  /** At most 100. A new array after every change. */
  get members(): readonly Member<State>[] {
    return this.#members;
  }

  /** The number of all members, including members that are not in `members`. */
  get count(): number {
    return this.#count ?? 0;
  }

  /** The id of this client as a member, once it has a state. */
  get id(): string | undefined {
    return this.#id;
  }

  /**
   * Yields the changes from this call on. A slow reader gets several changes merged into one. Ends after `leave`.
   * Throws an error that a retry cannot solve.
   *
   * @example
   * for await (const { joined } of presence.changes()) {
   *   for (const { author } of joined) show(`${author} has joined`);
   * }
   */
  changes(): AsyncGenerator<PresenceChange<State>, void> {
    return this.#changesSince(this.#list, this.count);
  }

  /**
   * Replaces the state of this client. It can be called for every move of a mouse: up to eight changes a second are
   * sent, and of several calls that wait, only the last call is sent. After an error, the earlier state stays.
   *
   * @example
   * await presence.update({ status: 'away' });
   */
  async update(state: State): Promise<void> {
    const json = asJson(state);
    const number = ++this.#lastUpdate;
    const done = this.#updates.then(async () => {
      const waitMs = Math.min(changeGapMs, this.#nextChangeMs - Date.now());
      if (waitMs > 0 && number === this.#lastUpdate) await pause(waitMs);
      if (number !== this.#lastUpdate) return;
      this.#nextChangeMs = Date.now() + changeGapMs;
      await this.#join(json);
    });
    this.#updates = done.catch(() => undefined);
    await done;
  }

  /**
   * Leaves the topic, and ends `changes`.
   *
   * @example
   * addEventListener('pagehide', () => presence.leave());
   */
  leave(): void {
    this.#ended.abort();
  }

  get #isComplete(): boolean {
    if (this.#count === undefined) return false;
    return this.#id === undefined || this.#list.has(this.#id) || this.#count > this.#list.size;
  }

  /**
   * Ends the earlier subscription only after the new subscription has begun, so that other members do not see this
   * client leave.
   */
  async #join(state: unknown): Promise<void> {
    const joined = endedBy(this.#ended.signal);
    const variables = { topic: this.#topic, session: this.#session, state };
    const results = resubscribe<{ id: string }>(this.#transports, documents.join, variables, joined.signal);
    const first = await results.next().catch((error: unknown) => {
      joined.abort();
      throw error;
    });
    if (first.done) return;
    this.#id = first.value.event.id;
    this.#joined?.abort();
    this.#joined = joined;
    const stay = async (): Promise<void> => {
      while (!(await results.next()).done);
    };
    stay().catch((error: unknown) => this.#fail(error));
  }

  async #watch(): Promise<void> {
    const variables = { topic: this.#topic };
    const { signal } = this.#ended;
    const changes = resubscribe<ChangeData<State>>(this.#transports, documents.presenceChanged, variables, signal);
    for await (const { event, isFirst } of changes) {
      this.#list = listAfter(this.#list, event, isFirst);
      this.#members = [...this.#list.values()];
      this.#count = event.count;
      this.#wake();
    }
  }

  async *#changesSince(list: MemberList<State>, count: number): AsyncGenerator<PresenceChange<State>, void> {
    while (!this.#ended.signal.aborted) {
      const { joined, updated, left } = changesBetween(list, this.#list);
      const hasChanged = joined.length + updated.length + left.length > 0 || count !== this.count;
      list = this.#list;
      count = this.count;
      if (hasChanged) yield { joined, updated, left, members: this.#members, count };
      else await this.#changed();
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#ended.abort();
  }

  #changed(): Promise<void> {
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
