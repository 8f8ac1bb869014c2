import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import type { PublishRequest, PublishResult } from '@grapevine/shared/contracts/messages/publish.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';

/** Characters that a principal may publish within a period without a wait. Nodes replicate many times as much. */
const freeLength = 1024 * 1024;
const periodMs = 1_000;
/** Publishes that can join one pause. Each step of the replica checks all waits. */
const maxJoined = 256;
/** What a message counts in addition to its body and headers: its topic, author, keys and hashes. */
const overheadLength = 256;

/**
 * Keeps imports from outrunning replication. A node stores messages faster than its peers can fetch them, and peers
 * fetch a log in order. So every write that needs a second replica would wait behind the backlog of an import.
 *
 * The pacer only delays responses, and refuses nothing. A principal with little to publish never waits.
 */
export class ImportPacer {
  readonly #node: Pick<ClusterNode, 'replica' | 'driver'>;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** What each principal has published in this period, since its last wait. */
  readonly #lengths = new Map<string, number>();
  /** For each principal that is waiting for the replication of a `freeLength`, the publishes that have joined. */
  readonly #pauses = new Map<string, { joined: number }>();
  #periodEndMs = Number.NEGATIVE_INFINITY;

  constructor(node: Pick<ClusterNode, 'replica' | 'driver'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#node = node;
    this.#clock = clock;
  }

  /** Counts a publish that this node has stored. Returns a promise if the response has to wait. */
  pace(principal: string, request: PublishRequest, results: readonly PublishResult[]): Promise<unknown> | undefined {
    const { messages, acks, timeoutMs } = request;
    if (acks > 1) return undefined;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#lengths.clear();
      this.#periodEndMs = nowMs + periodMs;
    }
    const length = messages.reduce((sum, message) => sum + lengthOf(message), this.#lengths.get(principal) ?? 0);
    this.#lengths.set(principal, length < freeLength ? length : 0);
    // If publishes did not join the pause, each concurrent caller could add a `freeLength` to the backlog.
    const pause = this.#pauses.get(principal);
    const joins = pause !== undefined && pause.joined < maxJoined;
    if ((length < freeLength && !joins) || !this.#hasLivePeer()) return undefined;
    const concern = { acks: 2, timeoutMs: Math.min(timeoutMs, limits.importPauseMs) };
    const replicated = this.#node.driver.publisher.awaitReplicas(results, concern);
    if (pause !== undefined) {
      pause.joined++;
      return replicated;
    }
    this.#pauses.set(principal, { joined: 0 });
    return replicated.finally(() => this.#pauses.delete(principal));
  }

  #hasLivePeer(): boolean {
    return this.#node.replica.members().filter(({ state }) => state === 'alive').length > 1;
  }
}

function lengthOf({ body, headers }: Draft): number {
  let length = overheadLength + body.length;
  for (const name in headers) length += name.length + (headers[name]?.length ?? 0);
  return length;
}
