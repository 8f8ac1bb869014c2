import { LRUCache } from 'lru-cache';
import { forwardHeader } from '../../../contracts/headers.ts';
import { GrapevineError } from '../../../errors/grapevine-error.ts';
import { NodeFailure } from '../../../node-calls/node-failure.ts';
import type { CallOptions } from '../nodes/call.ts';
import type { ClusterCalls } from '../nodes/cluster-calls.ts';

/** As many nodes as a cluster can have origins. */
const maxNodes = 1_024;
/** Time from a failed check of a node to the next one, in milliseconds. Meanwhile, calls only take one more hop. */
const checkMs = 1_000;

/** Chooses the way to an owner: directly, or through another node while this process cannot reach it. */
export class OwnerRoutes {
  readonly #calls: ClusterCalls;
  /** The names of the nodes that did not respond, with the monotonic times of their next checks. */
  readonly #unreached = new LRUCache<string, number>({ max: maxNodes });

  constructor(calls: ClusterCalls) {
    this.#calls = calls;
  }

  /** Returns `options` for a call to `owner`. Nodes in `avoid` do not forward. */
  to(owner: string, avoid: ReadonlySet<string>, options: CallOptions | undefined): CallOptions {
    const checkAtMs = this.#unreached.get(owner);
    const node = checkAtMs === undefined ? undefined : this.#calls.otherThan(owner, avoid);
    if (checkAtMs === undefined || node === undefined) return { ...options, node: owner };
    if (this.#calls.clock.monotonicMs() >= checkAtMs) void this.#check(owner);
    // Nodes do not forward batches.
    return { ...options, node, workGroup: undefined, headers: { ...options?.headers, [forwardHeader]: owner } };
  }

  /** Notes the error of a call to a node. */
  failed(node: string, error: unknown): void {
    if (isSilence(error) && !this.#unreached.has(node)) this.#unreached.set(node, 0);
  }

  /** No caller waits for this, because a node that cannot be reached takes seconds to fail. */
  async #check(node: string): Promise<void> {
    const calls = this.#calls;
    this.#unreached.set(node, Number.POSITIVE_INFINITY);
    try {
      await calls.call(calls.self, 'members', {}, { node });
      this.#unreached.delete(node);
    } catch {
      this.#unreached.set(node, calls.clock.monotonicMs() + checkMs);
    }
  }
}

function isSilence(error: unknown): boolean {
  return error instanceof GrapevineError && error.cause instanceof NodeFailure;
}
