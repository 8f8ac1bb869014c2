import { encodeRequest } from '@grapevine/shared/contracts/encode-request.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Caller } from '../caller.ts';
import { messages } from '../feeds/feed-kinds.ts';
import type { ClusterCalls } from '../nodes/cluster-calls.ts';
import { eventsIn } from './message-stream.ts';
import { Reader } from './reader.ts';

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
 * `caller.signal` is aborted or the consumer returns. Once a node has shown a message, the messages that the node
 * receives during an interruption are reported afterwards.
 */
export function sightings(
  calls: ClusterCalls,
  caller: Caller,
  nodes: readonly string[],
  topic: string,
): Reader<Sighting> {
  const ended = new AbortController();
  const waiting: Sighting[] = [];
  const reader = new Reader(
    () => waiting.shift(),
    () => ended.abort(),
    caller.signal,
  );
  const take = (node: string, id: string | null): void => {
    waiting.push({ node, id, atMs: calls.clock.monotonicMs() });
    if (waiting.length > maxWaiting) waiting.shift();
    reader.wake();
  };
  for (const node of nodes) void watchNode({ calls, caller, node, topic, take }, ended.signal);
  return reader;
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
      // A failure of this node does not affect the other nodes. The node is retried after a pause.
    }
    await pause(retryMs, signal, calls.clock);
  }
}
