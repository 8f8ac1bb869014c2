import { Heap } from '../collections/heap.ts';
import type { GroupPorts } from '../group-ports.ts';
import type { Lease, Message } from '../message.ts';

/**
 * Extensions by less than this many milliseconds change nothing, so that eager workers cannot fill the memory. Workers
 * extend a lease after a third of its length, and such an extension must take effect for a short lease too.
 */
function minExtensionMs(leaseMs: number): number {
  return Math.min(1_000, leaseMs / 10);
}

/**
 * The longest default lease in the groups of the bridge, in milliseconds. When a bridge is killed, the keys of its jobs
 * wait until the leases end, so these leases are short. That is enough: copying a message is quick, and the bridge
 * extends its leases.
 */
const bridgeLeaseMs = 10_000;

/** Returns how long a new lease or an extension lasts in a group. */
export function leaseMsOf({ state, options }: GroupPorts): number {
  const usualMs = state.group.startsWith('bridge/') ? Math.min(options.leaseMs, bridgeLeaseMs) : options.leaseMs;
  return state.rules.leaseMs ?? usualMs;
}

/** The messages that workers have, by the time at which their leases end. */
export class Leases {
  /** Messages that are delivered together have the same end of lease, so a batch costs one timer. */
  readonly #byEnd = new Map<number, Set<Message>>();
  readonly #ends = new Heap<number>((a, b) => a < b);

  start(message: Message, lease: Lease): void {
    message.state = 'leased';
    message.lease = lease;
    this.#add(message, lease.untilMs);
  }

  /**
   * Returns the end of the lease, which is never earlier than before. `leaseMs` is the length of leases in the
   * message's group.
   */
  extend(message: Message, lease: Lease, untilMs: number, leaseMs: number): number {
    if (untilMs >= lease.untilMs + minExtensionMs(leaseMs)) {
      this.#delete(message, lease.untilMs);
      lease.untilMs = untilMs;
      this.#add(message, untilMs);
    }
    return lease.untilMs;
  }

  /** The worker has reported what became of the message. */
  end(message: Message): void {
    message.state = 'deciding';
    if (message.lease !== undefined) this.#delete(message, message.lease.untilMs);
  }

  /** Ends and returns a lease whose time is up, if there is one. */
  takeEnded(nowMs: number): Message | undefined {
    if (this.wakeAtMs > nowMs) return undefined;
    const [message] = this.#byEnd.get(this.wakeAtMs) ?? [];
    if (message !== undefined) this.end(message);
    return message;
  }

  /** The end of the earliest lease. */
  get wakeAtMs(): number {
    return this.#ends.top ?? Number.POSITIVE_INFINITY;
  }

  #add(message: Message, endMs: number): void {
    const others = this.#byEnd.get(endMs);
    if (others !== undefined) {
      others.add(message);
      return;
    }
    this.#byEnd.set(endMs, new Set([message]));
    this.#ends.push(endMs);
  }

  #delete(message: Message, endMs: number): void {
    const others = this.#byEnd.get(endMs);
    others?.delete(message);
    if (others?.size !== 0) return;
    this.#byEnd.delete(endMs);
    // Removes the ends that no lease has any more, because otherwise the node would wake up for leases that were
    // settled in time.
    while (this.#ends.top !== undefined && !this.#byEnd.has(this.#ends.top)) this.#ends.pop();
  }
}
