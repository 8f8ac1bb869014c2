import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { stopping } from '@grapevine/bff-core/cluster-client/feeds/feeds.ts';
import { withReadTimeout } from '@grapevine/bff-core/cluster-client/streams/read-timeout.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { parseSelection } from '@grapevine/shared/contracts/messages/selection.ts';
import type { Turns } from '@grapevine/shared/resilience/turns.ts';
import type { SubscribeRequest, SubscribeResponse } from '../generated/grapevine/v1/messages_pb.ts';
import { Pending } from '../pending.ts';
import { givenFilter } from './filter.ts';
import { readToken } from './list.ts';
import { messageView } from './message-fields.ts';
import type { StreamPorts } from './stream-ports.ts';

/** Number of messages from which a list is long. That many small messages take about a millisecond to write. */
const longListLength = 32;

interface SubscribePorts extends StreamPorts {
  /**
   * Lets each principal begin one long list per turn of the event loop. Otherwise a page that hundreds of streams share
   * would be written to all of them before any other call is served. At most one list per stream waits.
   */
  readonly longLists: Turns;
}

/** A message, or a heartbeat without one. */
interface SubscribeEvent {
  readonly message?: Message;
  readonly token: string;
}

/**
 * Returns messages as they arrive, and heartbeats while there are none, whose tokens cover what was skipped. Throws
 * `UNAVAILABLE` when the service stops, and `SLOW_READER` if the client falls behind; `cut` closes its connection.
 */
export async function* subscribe(
  ports: SubscribePorts,
  caller: Caller,
  request: SubscribeRequest,
  cut: () => void,
): AsyncGenerator<SubscribeResponse, void, undefined> {
  const lists = withReadTimeout(withHeartbeats(ports, caller, request), { readTimeoutMs: ports.slowReaderMs, cut });
  for await (const events of lists) {
    for (const { message, token: consistencyToken } of events) {
      yield { $typeName: 'grapevine.v1.SubscribeResponse', message: message && messageView(message), consistencyToken };
      lists.onProgress();
    }
  }
}

/** Returns the events that arrive together in one list, so that they share their timers. */
async function* withHeartbeats(
  { cluster, closing, heartbeatMs, longLists }: SubscribePorts,
  caller: Caller,
  request: SubscribeRequest,
): AsyncGenerator<readonly SubscribeEvent[], void, undefined> {
  const topics = request.topic === '' ? request.topics : [request.topic, ...request.topics];
  const selection = parseSelection(topics.length === 0 ? ['*'] : topics, givenFilter(request.filter));
  const since = readToken(request.since, 'since') ?? (await cluster.currentToken());
  const { newestPerKey, failIfExpired } = request;
  const events = cluster.stream(caller, { ...selection, since, newestPerKey, failIfExpired });
  let wake = (_token: string): void => {};
  const onTime = (): void => wake(events.token ?? since);
  const heartbeats = setInterval(onTime, heartbeatMs);
  closing.addEventListener('abort', onTime, { once: true });
  try {
    // The response begins with this heartbeat, so that clients know that they are subscribed.
    yield [{ token: since }];
    let next = new Pending(events.nextBatch());
    for (;;) {
      const heartbeat = new Promise<string>((resolve) => {
        wake = resolve;
      });
      const step = closing.aborted ? since : await next.or(heartbeat);
      if (closing.aborted) throw stopping();
      if (typeof step === 'string') {
        yield [{ token: step }];
        continue;
      }
      if (step.done === true) return;
      if (step.value.length >= longListLength) await longLists.run(caller.identity.subject, nextTurn);
      yield step.value;
      next = new Pending(events.nextBatch());
    }
  } finally {
    clearInterval(heartbeats);
    closing.removeEventListener('abort', onTime);
    await events.return();
  }
}
