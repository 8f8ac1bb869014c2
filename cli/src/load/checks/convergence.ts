import { setTimeout as delay } from 'node:timers/promises';
import type { Api } from '@grapevine/client/transport/api.ts';
import { z } from 'zod';
import type { Traffic } from '../traffic.ts';
import { codeOf } from './check.ts';

/** One message and the time that it took to reach every node. */
export interface Convergence {
  /** When the message was published, in seconds from the start of the run. */
  readonly at: number;
  /**
   * The time until every node had the message on disk and the publisher knew, in milliseconds; null after a timeout or
   * a failed publish.
   */
  readonly ms: number | null;
}

/** Minimum interval between two messages, in milliseconds: long enough to add no noticeable load. */
const shortestGapMs = 500;
/** Maximum number of messages in a run: as many as a plot can show. */
const maxMessages = 600;
/** Timeout for all nodes, in milliseconds: the longest that a publish may wait. */
const waitMs = 30_000;
/** No retry, which would be measured too. The response can come a little after the wait. */
const once = { retryForMs: 0, timeoutMs: waitMs + 5_000 };

const mutation = 'mutation ($input: PublishInput!) { publish(input: $input) { heldBy } }';
const publishedSchema = z.object({ publish: z.object({ heldBy: z.int() }) });

export interface ConvergenceOptions {
  readonly api: Api;
  readonly traffic: Traffic;
  readonly nodes: number;
  /** The planned duration of the run. */
  readonly seconds: number;
  /** Seconds from the start of the run. */
  readonly now: () => number;
}

/**
 * Publishes a message at intervals until `signal` aborts. Every node must acknowledge each message. Returns how long
 * that took. A node acknowledges what it has on disk with its next pull, so this is an upper bound of the time until
 * readers find the message there. A token that may not publish these messages measures nothing.
 */
export async function watchConvergence(options: ConvergenceOptions, signal: AbortSignal): Promise<Convergence[]> {
  const { api, traffic, nodes, seconds, now } = options;
  const topic = `${traffic.prefix}/probe`;
  const gapMs = Math.max(shortestGapMs, (seconds * 1_000) / maxMessages);
  const publish = async (): Promise<Convergence[]> => {
    const at = now();
    const startedMs = performance.now();
    const { idempotencyKey, body } = traffic.message(0);
    try {
      const input = { topic, body, idempotencyKey, acks: nodes, timeoutMs: waitMs };
      const { heldBy } = publishedSchema.parse(await api.graphql(mutation, { input }, once)).publish;
      return [{ at, ms: heldBy >= nodes ? performance.now() - startedMs : null }];
    } catch (error) {
      // The load itself counts failures.
      return codeOf(error) === 'FORBIDDEN' ? [] : [{ at, ms: null }];
    }
  };
  // Does not wait for a message before publishing the next message: while a node is down, all published messages wait
  // for that node.
  const under: Promise<Convergence[]>[] = [];
  while (!signal.aborted) {
    under.push(publish());
    await delay(gapMs, undefined, { signal }).catch(() => {});
  }
  return (await Promise.all(under)).flat();
}
