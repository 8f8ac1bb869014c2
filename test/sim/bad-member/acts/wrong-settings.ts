import type { RetentionRule } from '@grapevine/shared/config/node-schema.ts';
import { z } from 'zod';
import { actKind } from '../../acts/act-kind.ts';
import { pick } from '../../plan/drawing.ts';
import { milliseconds } from '../../plan/plan.ts';
import { type RuleSettings, rulesOf, topicsByRule } from '../../retention.ts';
import type { BadMemberWorld } from '../world.ts';

const mistakes = ['short age', 'short age for all', 'small size', 'newest per key', 'no rules'] as const;

/** The rule that each mistake puts before the correct ones. Without one, the node has no rules at all. */
const firstRules: Record<(typeof mistakes)[number], RetentionRule | undefined> = {
  'short age': { topics: topicsByRule.month, maxAgeSeconds: 1 },
  'short age for all': { topics: '*', maxAgeSeconds: 1 },
  'small size': { topics: '*', maxBytes: 400 },
  'newest per key': { topics: '*', keep: 'newest-per-key', maxAgeSeconds: 1 },
  'no rules': undefined,
};

/** The bad member runs with other retention rules for a while. */
export const wrongRules = actKind({
  kind: 'wrong-rules',
  weight: 1,
  shape: { mistake: z.enum(mistakes), forMs: milliseconds },
  draw: ({ random, between }) => ({ mistake: pick(random, mistakes), forMs: between(1_500, 12_000) }),
  perform(world: BadMemberWorld, { mistake, forMs }) {
    const first = firstRules[mistake];
    world.situations.reached('wrong rules');
    runWith(world, { retention: first === undefined ? [] : [first, ...rulesOf(world.settings).all] }, forMs);
  },
});

/** The bad member runs with another pruning period for a while; 0 turns its pruning off. */
export const wrongPeriod = actKind({
  kind: 'wrong-period',
  weight: 1,
  shape: { pruneAfterSeconds: z.int().min(0), forMs: milliseconds },
  draw: ({ random, between }) => ({ pruneAfterSeconds: pick(random, [0, 1, 1, 3_600]), forMs: between(1_500, 12_000) }),
  perform(world: BadMemberWorld, { pruneAfterSeconds, forMs }) {
    world.situations.reached('wrong period');
    runWith(world, { pruneAfterSeconds }, forMs);
  },
});

/**
 * Restarts the bad member with these settings, and later with the cluster's. If it is down, it stays down. It erases by
 * them as 0.6.0 does, because there would be nothing to heal otherwise.
 */
function runWith(world: BadMemberWorld, wrong: Partial<RuleSettings>, forMs: number): void {
  world.withBadMember((node) => {
    const configure = (rules: Partial<RuleSettings>): void => {
      node.rules = rules;
      node.erasesUnconfirmed = rules === wrong;
      if (node.process === undefined) return;
      node.kill();
      node.start();
    };
    configure(wrong);
    world.faultFor(forMs, () => configure({}));
  });
}
