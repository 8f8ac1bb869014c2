import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { Feeds, MessagesRequest } from '@grapevine/bff-core/cluster-client/feeds/feeds.ts';
import type { MessageEvent } from '@grapevine/bff-core/cluster-client/feeds/subscription.ts';
import type { SyncResponse } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { PollAlarm } from './poll-alarm.ts';

/** Reads new messages after `since`; with `consistency`, only from a node that has everything that it covers. */
export type ReadDelta = (since: string | undefined, consistency: string | undefined) => Promise<SyncResponse>;

export interface PollRequest extends Omit<MessagesRequest, 'since'> {
  readonly since: string | undefined;
  /** The client's consistency token. */
  readonly required: string | undefined;
  readonly erasures: boolean;
  readonly limit: number;
  readonly waitMs: number;
}

/** A poll that has found nothing up to `since`. */
interface Wait extends PollRequest {
  readonly since: string;
}

/**
 * Returns the first delta with messages or erasures, or an empty delta when `waitMs` have passed, the client has
 * disconnected or the service stops. Its token always covers `since`. Throws `NOT_YET` if no node has everything that
 * `required` covers.
 */
export async function pollDelta(
  feeds: Feeds,
  caller: Caller,
  poll: PollRequest,
  read: ReadDelta,
): Promise<SyncResponse> {
  using alarm = new PollAlarm(feeds, poll.waitMs, caller.signal);
  let { since } = poll;
  const needsRead = poll.required !== undefined || poll.erasures || alarm.isOver;
  if (since === undefined || needsRead || !feeds.isUpToDate(caller.identity, { ...poll, since })) {
    const delta = await readOn(read, await read(since, poll.required), alarm);
    if (hasNews(delta) || alarm.isOver) return delta;
    since = delta.token;
  }
  const wait = { ...poll, since };
  return await (poll.erasures ? withErasures(feeds, caller, wait, alarm, read) : fromFeed(feeds, caller, wait, alarm));
}

/** Returns the next messages of the feed, without a request to a node. */
async function fromFeed(feeds: Feeds, { identity }: Caller, wait: Wait, alarm: PollAlarm): Promise<SyncResponse> {
  let events: readonly MessageEvent[] = [];
  const request = { ...wait, sent: { maxEvents: wait.limit } };
  const subscription = feeds.messages(identity, request, {
    deliver(delivered) {
      events = delivered;
      alarm.ring();
      return false;
    },
    fail: (error) => alarm.fail(error),
  });
  await alarm.next().finally(() => subscription.close());
  const taken = events.slice(0, wait.limit);
  const token = taken.at(-1)?.token ?? subscription.token;
  return { items: taken.map(({ message }) => message), token, more: taken.length < events.length };
}

/**
 * One token has to cover both messages and erasures, which come from two feeds. So the feeds only signal when to read.
 */
async function withErasures(
  feeds: Feeds,
  { identity }: Caller,
  wait: Wait,
  alarm: PollAlarm,
  read: ReadDelta,
): Promise<SyncResponse> {
  let cause: string | undefined;
  const sink = {
    deliver(events: readonly { readonly token: string }[]) {
      cause = events.at(-1)?.token;
      alarm.ring();
      return true;
    },
    fail: (error: GrapevineError) => alarm.fail(error),
  };
  const request = { ...wait, sent: { bodies: 0, headers: 0 } };
  using subscriptions = new DisposableStack();
  subscriptions.adopt(feeds.messages(identity, request, sink), (one) => one.close());
  subscriptions.adopt(feeds.erasures(identity, request, sink), (one) => one.close());
  for (let { since } = wait; ;) {
    await alarm.next();
    const delta = await readOn(read, await readCovered(read, since, cause), alarm);
    if (hasNews(delta) || alarm.isOver) return delta;
    since = delta.token;
  }
}

function hasNews({ items, erased = [] }: SyncResponse): boolean {
  return items.length + erased.length > 0;
}

/** A node limits how many entries one read looks at, so an empty delta need not be the last delta. */
async function readOn(read: ReadDelta, first: SyncResponse, alarm: PollAlarm): Promise<SyncResponse> {
  let delta = first;
  while (delta.more && !hasNews(delta) && !alarm.isOver) delta = await read(delta.token, undefined);
  return delta;
}

/**
 * Reads from a node that already has the event that ended the wait. If there is no such node, reads from any node:
 * missing messages then come with the next sync.
 */
async function readCovered(read: ReadDelta, since: string, consistency: string | undefined): Promise<SyncResponse> {
  try {
    return await read(since, consistency);
  } catch (error) {
    if (!(error instanceof GrapevineError && error.code === 'NOT_YET')) throw error;
    return read(since, undefined);
  }
}
