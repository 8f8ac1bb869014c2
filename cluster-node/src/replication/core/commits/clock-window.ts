import { type HybridClock, packHlc } from '@grapevine/shared/log/hlc.ts';

/** The clock values that the entries of a write may get: above `floor`, and at most `ceiling`. */
export interface ClockWindow {
  readonly floor: bigint;
  readonly ceiling: bigint;
}

interface Write {
  readonly drafts: readonly unknown[];
  readonly window?: ClockWindow | undefined;
}

/**
 * Moves the clock past the floors of writes that are about to get their clock values together, as far as the clock may
 * go. Returns the writes whose values could still be outside their windows. These writes must not be written.
 */
export function outsideWindows<One extends Write>(writes: readonly One[], clock: HybridClock, wallMs: number): One[] {
  if (writes.every(({ window }) => window === undefined)) return [];
  for (const { window } of writes) {
    if (window !== undefined && window.floor < window.ceiling) clock.observe(window.floor, wallMs);
  }
  const now = packHlc(wallMs, 0);
  const first = now > clock.last ? now : clock.last + 1n;
  const last = first + BigInt(writes.reduce((sum, { drafts }) => sum + drafts.length, 0)) - 1n;
  return writes.filter(({ window }) => window !== undefined && (first <= window.floor || last > window.ceiling));
}
