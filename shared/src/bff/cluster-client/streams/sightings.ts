import { encodeRequest } from '../../../contracts/encode-request.ts';
import { pause } from '../../../resilience/pause.ts';
import type { Caller } from '../caller.ts';
import { messages } from '../feeds/feed-kinds.ts';
import type { ClusterCalls } from '../nodes/cluster-calls.ts';
import { eventsIn } from './message-stream.ts';

/** Reports that a node now shows a message. Without an id, reports that the node is being watched from now on. */
export interface Sighting {
  readonly node: string;
  readonly id: string | null;
  /** Monotonic time of this process. */
  readonly atMs: number;
}

/** Milliseconds between two attempts to reach a node: short, because a person watches the result. */
const retryMs = 500;
/** Sightings that can wait for a slow reader. The oldest are dropped first, because the newest matter most. */
const maxWaiting = 1_024;

/**
 * Reports the messages of a topic as soon as each of `nodes` shows them. Retries unreachable nodes until
 * `caller.signal` is aborted or the consumer returns; messages that a node received in the meantime are reported
 * afterwards.
 */
export function sightings(
  calls: ClusterCalls,
  caller: Caller,
  nodes: readonly string[],
  topic: string,
): AsyncGenerator<Sighting, void, undefined> {
  const ended = new AbortController();
  const end = (): void => ended.abort();
  caller.signal?.addEventListener('abort', end, { once: true });
  if (caller.signal?.aborted === true) end();
  const waiting: Sighting[] = [];
  let wake: () => void = () => {};
  const take = (node: string, id: string | null): void => {
    waiting.push({ node, id, atMs: calls.clock.monotonicMs() });
    if (waiting.length > maxWaiting) waiting.shift();
    wake();
  };
  for (const node of nodes) void watchNode({ calls, caller, node, topic, take }, ended.signal);
  const found = drain();
  const finish = found.return.bind(found);
  // `return` of a generator takes effect only after its current wait, so the wait is ended first.
  found.return = (value) => {
    caller.signal?.removeEventListener('abort', end);
    end();
    wake();
    return finish(value);
  };
  ended.signal.addEventListener('abort', () => wake(), { once: true });
  return found;

  async function* drain(): AsyncGenerator<Sighting, void, undefined> {
    while (!ended.signal.aborted) {
      yield* waiting.splice(0);
      if (waiting.length > 0 || ended.signal.aborted) continue;
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
  }
}

interface NodeWatch {
  readonly calls: ClusterCalls;
  readonly caller: Caller;
  readonly node: string;
  readonly topic: string;
  readonly take: (node: string, id: string | null) => void;
}

async function watchNode({ calls, caller, node, topic, take }: NodeWatch, signal: AbortSignal): Promise<void> {
  let since: string | undefined;
  while (!signal.aborted) {
    try {
      const { path } = encodeRequest('stream', { topic, since });
      const body = await calls.openAt(caller, node, path, signal);
      if (since === undefined) take(node, null);
      for await (const events of eventsIn(calls, body, messages)) {
        since = events.at(-1)?.token ?? since;
        for (const { message } of events) take(node, message.id);
      }
    } catch {
      // A failure of this node does not affect the others. It is retried after a pause.
    }
    await pause(retryMs, signal);
  }
}
