import { isDeadLetterTopic, jobAuthorHeader, onlyGroupOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import type { Admission, Admitted } from '../../../publishing/admission.ts';
import type { GroupState } from '../../core/groups/group-state.ts';
import { isSkippedBy } from '../../core/groups/job-filter.ts';
import { DepthEstimate, type DepthEstimateParts } from './depth-estimate.ts';

export interface DepthLimitsParts extends DepthEstimateParts {
  /** The origin of this node. */
  readonly origin: string;
  /** The groups that read a topic. */
  readonly reading: (topic: string) => Iterable<GroupState>;
}

type Message = Pick<EntryDraft, 'topic' | 'key' | 'author' | 'headers'>;
type StoredMessage = Message & { readonly origin: string };

/**
 * How soon a caller may retry after `QUEUE_FULL`. The time is short, because a refusal costs little, and a queue with
 * fast workers should not run empty meanwhile.
 */
const retryAfterSeconds = 1;

/**
 * Refuses new messages for groups that have `maxDepth` unsettled messages. Each node decides by what it has on its
 * disk, without asking other nodes.
 */
export class DepthLimits implements Admission {
  /** Messages that were refused since this node started. */
  refused = 0;
  readonly #parts: DepthLimitsParts;
  /** The estimated depth of each group that has a limit, once this node has got a publish to one of its topics. */
  readonly #estimates = new Map<GroupState, DepthEstimate>();

  constructor(parts: DepthLimitsParts) {
    this.#parts = parts;
  }

  prepare(messages: readonly Pick<Message, 'topic'>[]): Promise<unknown> | undefined {
    let counts: Set<Promise<void>> | undefined;
    for (const { topic } of messages) {
      for (const group of this.#parts.reading(topic)) {
        const count = this.#estimateOf(group)?.refresh(messages.length);
        if (count !== undefined) counts = (counts ?? new Set()).add(count);
      }
    }
    return counts && Promise.all(counts);
  }

  admit(drafts: readonly Message[]): Admitted | undefined {
    if (this.#estimates.size === 0) return undefined;
    const taken = new Map<DepthEstimate, number>();
    const refused: number[] = [];
    const topics = new Set<string>();
    for (const [i, draft] of drafts.entries()) {
      if (isExempt(draft)) continue;
      const estimates = this.#estimatesFor(draft);
      // A later message of the topic is refused even if it is no job. The sender would otherwise publish it before the
      // refused message.
      if (topics.has(draft.topic) || estimates.some((one) => one.room <= (taken.get(one) ?? 0))) {
        refused.push(i);
        topics.add(draft.topic);
      } else {
        for (const estimate of estimates) taken.set(estimate, (taken.get(estimate) ?? 0) + 1);
      }
    }
    if (refused.length === 0) return reserve(taken);
    this.refused += refused.length;
    const found =
      topics.size === 1 ? `The topic ${[...topics][0]} has` : `${topics.size} topics of these messages have`;
    const message = `${found} as many unfinished jobs as a group allows (maxDepth).`;
    return { refused, error: new GrapevineError('QUEUE_FULL', message, { retryAfterSeconds }) };
  }

  /** Call this with the segments of every commit. */
  committed(segments: readonly { readonly entries: readonly (StoredMessage | undefined)[] }[]): void {
    if (this.#estimates.size === 0) return;
    for (const { entries } of segments) {
      for (const entry of entries) {
        if (entry === undefined) continue;
        for (const estimate of this.#estimatesFor(entry)) {
          estimate.arrived(entry.origin === this.#parts.origin && !isExempt(entry));
        }
      }
    }
  }

  /** Returns the estimates of the groups that have a limit and would get this message as a job. */
  #estimatesFor(message: Message): DepthEstimate[] {
    const estimates: DepthEstimate[] = [];
    for (const state of this.#parts.reading(message.topic)) {
      const estimate = this.#estimates.get(state);
      if (estimate !== undefined && isJobOf(state, message)) estimates.push(estimate);
    }
    return estimates;
  }

  #estimateOf(state: GroupState): DepthEstimate | undefined {
    if (state.rules.maxDepth !== undefined)
      return this.#estimates.getOrInsertComputed(state, () => new DepthEstimate(state, this.#parts));
    this.#estimates.delete(state);
    return undefined;
  }
}

/** Reserves capacity for a number of messages in each group. */
function reserve(messages: ReadonlyMap<DepthEstimate, number>): Admitted {
  const ends = Array.from(messages, ([estimate, count]) => estimate.reserve(count));
  const end = (): void => {
    for (const one of ends) one();
  };
  return { end };
}

function isJobOf({ group, rules }: GroupState, message: Message): boolean {
  return (onlyGroupOf(message.headers) ?? group) === group && !isSkippedBy(rules.filter, message);
}

/** Dead letters and redriven jobs are never refused, because they were accepted once already. */
function isExempt({ topic, headers }: Message): boolean {
  return isDeadLetterTopic(topic) || headers[jobAuthorHeader] !== undefined;
}
