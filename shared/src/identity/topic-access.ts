import { type GrantedScope, parseScope, type TopicScope } from '../contracts/scopes.ts';

/** A topic, or all topics whose names start with `start`. */
export interface TopicRange {
  readonly start: string;
  readonly isPrefix: boolean;
}

/** The topics for which a principal has a scope. */
export class TopicAccess {
  /** Sorted and without overlaps, so that one binary search finds the only range that can contain a topic. */
  readonly ranges: readonly TopicRange[];
  /** A text that is equal for equal permissions, for use in cache keys; empty if all topics are allowed. */
  readonly key: string;

  /** `patterns` are topic names, or prefixes followed by `*`. */
  constructor(patterns: readonly string[]) {
    const sorted = [...new Set(patterns)].map(rangeOf).sort((a, b) => compare(a, b));
    const ranges: TopicRange[] = [];
    for (const range of sorted) {
      const last = ranges.at(-1);
      if (last === undefined || !contains(last, range.start)) ranges.push(range);
    }
    this.ranges = ranges;
    this.key = this.isUnlimited ? '' : JSON.stringify(this.patterns);
  }

  get patterns(): readonly string[] {
    return this.ranges.map(patternOf);
  }

  get isUnlimited(): boolean {
    return this.ranges[0]?.start === '' && this.ranges[0].isPrefix;
  }

  /** Whether this access allows a topic that `pattern` selects. */
  overlaps(pattern: string): boolean {
    const { start, isPrefix } = rangeOf(pattern);
    return this.ranges.some((range) => contains(range, start) || (isPrefix && range.start.startsWith(start)));
  }

  /** Returns the access to the allowed topics that one of `patterns` selects. */
  within(patterns: readonly string[]): TopicAccess {
    const common = patterns.map(rangeOf).flatMap((wanted) => {
      if (!wanted.isPrefix) return this.allows(wanted.start) ? [wanted] : [];
      const isAllowed = this.ranges.some((range) => range.isPrefix && contains(range, wanted.start));
      return isAllowed ? [wanted] : this.ranges.filter(({ start }) => contains(wanted, start));
    });
    return new TopicAccess(common.map(patternOf));
  }

  allows(topic: string): boolean {
    let low = 0;
    let high = this.ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const range = this.ranges[middle];
      if (range !== undefined && range.start <= topic) low = middle + 1;
      else high = middle;
    }
    const nearest = this.ranges[low - 1];
    return nearest !== undefined && contains(nearest, topic);
  }
}

export const everyTopic = new TopicAccess(['*']);

interface ScopeHolder {
  readonly scopes: readonly GrantedScope[];
}

/** Verified identities are reused for many requests. */
const known: Record<TopicScope, WeakMap<ScopeHolder, TopicAccess>> = {
  'messages:read': new WeakMap(),
  'messages:write': new WeakMap(),
  'messages:post': new WeakMap(),
  'messages:share': new WeakMap(),
  'messages:erase': new WeakMap(),
  'queues:work': new WeakMap(),
};

/** Returns the topics for which `identity` has `scope`. */
export function topicAccess(identity: ScopeHolder, scope: TopicScope): TopicAccess {
  if (identity.scopes.includes(scope)) return everyTopic;
  let access = known[scope].get(identity);
  if (access === undefined) {
    const grants = identity.scopes.map((one) => parseScope(one)).filter((grant) => grant.scope === scope);
    access = new TopicAccess(grants.map(({ pattern }) => pattern));
    known[scope].set(identity, access);
  }
  return access;
}

function rangeOf(pattern: string): TopicRange {
  return pattern.endsWith('*') ? { start: pattern.slice(0, -1), isPrefix: true } : { start: pattern, isPrefix: false };
}

function patternOf({ start, isPrefix }: TopicRange): string {
  return isPrefix ? `${start}*` : start;
}

/** A prefix sorts before the topic of the same name, which the prefix contains. */
function compare(a: TopicRange, b: TopicRange): number {
  if (a.start !== b.start) return a.start < b.start ? -1 : 1;
  return Number(b.isPrefix) - Number(a.isPrefix);
}

function contains({ start, isPrefix }: TopicRange, topic: string): boolean {
  return isPrefix ? topic.startsWith(start) : topic === start;
}
