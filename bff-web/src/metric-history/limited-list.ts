import { limitedMetric } from '@grapevine/shared/end-users/limited-principals.ts';
import type { Exposition } from './exposition.ts';

/** How often a principal has recently reached a limit, at all processes together. */
export interface LimitedReport {
  readonly principal: string;
  readonly limit: string;
  readonly refusals: number;
}

/** The most principals in the list: more than an operator reads. */
export const maxLimited = 100;

/**
 * Returns who is being limited, most refusals first. `own` are the metrics of this process, which `others` may contain
 * again.
 */
export function limitedIn(own: Exposition, others: readonly Exposition[]): LimitedReport[] {
  const found = new Map<string, LimitedReport>();
  for (const exposed of [own, ...others.filter((other) => processOf(other) !== processOf(own))]) {
    for (const { labels, value } of exposed.series(limitedMetric)) {
      const { principal = '', limit = '' } = labels;
      const key = `${limit}\n${principal}`;
      found.set(key, { principal: unescaped(principal), limit, refusals: (found.get(key)?.refusals ?? 0) + value });
    }
  }
  return [...found.values()].sort((a, b) => b.refusals - a.refusals).slice(0, maxLimited);
}

function processOf(exposed: Exposition): string {
  return JSON.stringify(exposed.series('grapevine_build_info')[0]?.labels);
}

function unescaped(label: string): string {
  return label.replaceAll(/\\(.)/g, (_all, character: string) => (character === 'n' ? '\n' : character));
}
