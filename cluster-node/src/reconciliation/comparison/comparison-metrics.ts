import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { Comparison } from './comparison.ts';

/** `fetched` returns the number of hash-only entries that were filled since the start. */
export function observeComparison(registry: Registry, comparison: Pick<Comparison, 'report'>, fetched: () => number) {
  const { counter, gauge } = scrapedMetrics(registry);
  gauge(
    'grapevine_members_with_wrong_clock',
    'Members, perhaps this node too, whose clocks are more than 30 s from those of most.',
    () => comparison.report().wrongClocks.length,
  );
  gauge(
    'grapevine_members_with_other_rules',
    "Members whose rules for retention or pruning differ from this node's.",
    () => comparison.report().otherRules.length,
  );
  gauge(
    'grapevine_comparing_messages',
    '1 while this node may show erased messages or lack retained ones, until it has compared with the other members.',
    () => {
      const { leftovers, holes } = comparison.report();
      return Number(leftovers !== null || holes !== null);
    },
  );
  gauge(
    'grapevine_differing_messages',
    'Messages that this node has and another member has erased, or the reverse, and that no comparison has settled.',
    () => {
      const { leftovers, holes } = comparison.report();
      return (leftovers?.messages ?? 0) + (holes?.messages ?? 0);
    },
  );
  counter('grapevine_refetched_messages_total', 'Messages that were erased too early and have come back.', fetched);
}
