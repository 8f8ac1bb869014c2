import { hash } from 'node:crypto';
import type { RetentionRule } from '@grapevine/shared/config/node-schema.ts';
import { matchesTopic } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { isDeadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';

/**
 * Age in seconds up to which a message is kept although a newer message has its key, if the rule has no
 * `maxAgeSeconds`. Within this time, all running nodes receive the message. Only a node that has received the message
 * keeps its idempotency key spent. At any other node, a retry would publish the old value again, as the newest value.
 */
const replacedAfterSeconds = 60;

/** How long messages are kept, by topic. */
export class RetentionRules {
  readonly all: readonly RetentionRule[];
  /** The different maximum ages in the rules, in seconds, ascending. */
  readonly agesSeconds: readonly number[];
  readonly hasSizes: boolean;
  /** Whether any rule keeps only the newest message of each key. */
  readonly hasKeys: boolean;

  constructor(rules: readonly RetentionRule[]) {
    this.all = rules;
    const ages = new Set(rules.flatMap(({ maxAgeSeconds }) => maxAgeSeconds ?? []));
    this.agesSeconds = [...ages].sort((a, b) => a - b);
    this.hasSizes = rules.some(({ maxBytes }) => maxBytes !== undefined);
    this.hasKeys = rules.some(({ keep }) => keep !== undefined);
  }

  /** The lowest age at which a message can be erased for its age. Infinity if that never happens. */
  get smallestAgeMs(): number {
    const ages = [...this.agesSeconds, ...this.all.map((rule) => replacedAge(rule) ?? Number.POSITIVE_INFINITY)];
    return Math.min(Number.POSITIVE_INFINITY, ...ages) * 1_000;
  }

  /**
   * The age in seconds at which a message of `topic` is erased if a newer message has its key. Undefined if replaced
   * messages are kept.
   */
  replacedAgeOf(topic: string): number | undefined {
    const rule = this.of(topic);
    // A dead letter has the key of its message, but is no new version of an earlier letter. The rule for `orders/*` is
    // meant for `orders/eu`, and must not erase letters in `orders/eu.dead` that nobody has seen.
    if (rule === undefined || (isDeadLetterTopic(topic) && rule.topics !== topic)) return undefined;
    return replacedAge(rule);
  }

  /** The first rule that matches `topic`. Topics without a rule are kept forever, and so are internal topics. */
  of(topic: string): RetentionRule | undefined {
    if (isInternalTopic(topic)) return undefined;
    return this.all.find(({ topics }) => matchesTopic(topics, topic));
  }

  /** A digest of the rules, 32 bytes. */
  digest(): Uint8Array {
    return hash('sha256', JSON.stringify(this.all), 'buffer');
  }
}

function replacedAge({ keep, maxAgeSeconds }: RetentionRule): number | undefined {
  return keep === undefined ? undefined : (maxAgeSeconds ?? replacedAfterSeconds);
}
