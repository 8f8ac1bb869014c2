import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { NodeHost } from '../machine/node-host.ts';
import { maxPauseMs } from '../model/progress.ts';
import type { World } from '../world.ts';
import type { Occurrence } from './fault.ts';

/** Resolves with false if the condition is not met within a minute. */
export async function becomes({ time }: World, isMet: () => boolean): Promise<boolean> {
  for (let ms = 0; ms < 60_000 && !isMet(); ms += 50) await time.sleep(50);
  return isMet();
}

/** Whether all these nodes run, and have logs of at least these sizes. */
export function haveCopied(nodes: readonly NodeHost[], sizes: Vector | undefined): boolean {
  const hasAll = ({ running }: NodeHost): boolean =>
    sizes?.entries().every(([origin, size]) => (running?.node.head(origin)?.size ?? 0) >= size) === true;
  return nodes.every(hasAll);
}

/** Returns an occurrence that outlasts a limit which the usual durations seldom reach. */
export function lastingAtLeast(ms: number, occurrence: Occurrence): Occurrence {
  return { ...occurrence, last: (what, isReported) => occurrence.last(what, isReported, ms) };
}

/** A fault that only slows a node down can break the promise of progress only if it lasts, so most of these do. */
export function mostlyLasting(occurrence: Occurrence): Occurrence {
  return occurrence.world.random.float() < 0.75 ? lastingAtLeast(2 * maxPauseMs, occurrence) : occurrence;
}
