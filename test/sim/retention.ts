import { RetentionRules } from '@grapevine/cluster-node/retention/rules.ts';
import type { RetentionRule } from '@grapevine/shared/config/node-schema.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import type { Settings } from './plan/plan.ts';

/** The topics whose messages expire, in plans with retention. */
const erasedTopics = ['topic-0', 'topic-1'] as const;
/** The topic that keeps only the newest message of each key, in plans with retention. */
const stateTopic = 'topic-2';
/** In plans with a bad member: messages that outlast every run, unless a clock is far ahead. */
const monthRule = { topics: 'topic-4', maxAgeSeconds: 30 * 86_400 } as const;

/** A topic for each kind of rule, in plans with a bad member. */
export const topicsByRule = {
  expiring: erasedTopics[0],
  state: stateTopic,
  kept: 'topic-3',
  month: monthRule.topics,
} as const;

/** Writes nothing. */
export const unheard = createLogger({ name: 'simulator', level: 'error', destination: { write: () => undefined } });

/** What decides the rules of a node. */
export interface RuleSettings extends Pick<Settings, 'eraseAfterSeconds' | 'pruneAfterSeconds' | 'badMember'> {
  /** Limits the topics whose messages are otherwise kept. */
  readonly maxBytes?: number;
  /** Replaces all rules. */
  readonly retention?: readonly RetentionRule[];
}

/** The retention rules of all nodes of a simulated cluster. */
export function rulesOf({ eraseAfterSeconds, badMember, maxBytes, retention }: RuleSettings): RetentionRules {
  if (retention !== undefined) return new RetentionRules(retention);
  const lasting = badMember === undefined ? [] : [monthRule];
  if (eraseAfterSeconds === 0) return new RetentionRules(lasting);
  const byAge = { maxAgeSeconds: eraseAfterSeconds };
  return new RetentionRules([
    ...erasedTopics.map((topics) => ({ topics, ...byAge })),
    { topics: stateTopic, keep: 'newest-per-key', ...byAge },
    ...lasting,
    ...(maxBytes === undefined ? [] : [{ topics: '*', maxBytes }]),
  ]);
}

/**
 * Whether clients erase messages of `topic`. After the newest message of a key was erased, a node that was away can
 * have an older one that others have removed, so nodes may differ until the next message of the key.
 */
export function isErasable(settings: Settings, topic: string): boolean {
  return settings.eraseAfterSeconds === 0 || topic !== stateTopic;
}

/** Whether messages of `topic` expire. */
export function isErased(settings: Settings, topic: string): boolean {
  return rulesOf(settings).of(topic) !== undefined;
}
