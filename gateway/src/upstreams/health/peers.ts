import { FailedCallers } from './failed-callers.ts';
import type { InstanceHealth, JudgedRequest } from './instance-health.ts';

/** Kinds of requests in memory. Callers can invent paths without end, and the usual ones are soon learned again. */
const maxKinds = 1_024;
const maxKindLength = 128;

/** The instances that are compared with each other: those of one upstream. */
export class Peers {
  all: readonly InstanceHealth[] = [];
  /** Whether a caller can tell which instance gets its next request: by stickiness, or by priorities. */
  isPredictable = false;
  /** How many requests each instance is meant to get, in any unit. */
  sizes: ReadonlyMap<InstanceHealth, number> = new Map();
  readonly failedCallers = new FailedCallers<InstanceHealth>();
  readonly isSticky: boolean;
  readonly slowStartMs: number;
  readonly #servedKinds = new Set<string>();

  constructor(isSticky: boolean, slowStartMs: number) {
    this.isSticky = isSticky;
    this.slowStartMs = slowStartMs;
  }

  /** An instance has served this request in time. */
  served(request: JudgedRequest): void {
    if (!this.isSticky) return;
    if (this.#servedKinds.size >= maxKinds) this.#servedKinds.clear();
    this.#servedKinds.add(kindOf(request));
  }

  /**
   * Whether another instance could be expected to serve this request. Sticky instances have different users with
   * different requests, so there a like one must have been served.
   */
  isComparable(request: JudgedRequest): boolean {
    return !this.isSticky || this.#servedKinds.has(kindOf(request));
  }
}

/** Requests are alike if they differ only in their query, and in segments with digits, which are usually ids. */
function kindOf({ route, method, path }: JudgedRequest): string {
  const [start = ''] = path.slice(0, maxKindLength).split('?', 1);
  return [route, method, ...start.split('/').map((segment) => (/\d/.test(segment) ? '' : segment))].join('/');
}
