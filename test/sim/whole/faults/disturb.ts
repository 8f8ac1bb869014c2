import type { Disturbance } from '../machine/links.ts';
import type { Occurrence } from './fault.ts';

/** Disturbs all packets but those of the operator, for the time of a fault. */
export async function disturb({ world, last }: Occurrence, what: string, disturbance: Disturbance): Promise<void> {
  using _harm = world.excuses.begin('cut off');
  const sparing: Disturbance = (from, to, ...packet) =>
    from === 'operator' || to === 'operator' ? 0 : disturbance(from, to, ...packet);
  world.links.disturbances.add(sparing);
  await last(what);
  world.links.disturbances.delete(sparing);
}

export function cutOff(occurrence: Occurrence, what: string): Promise<void> {
  const { name } = occurrence.node;
  return disturb(occurrence, what, (from, to) => (from === name || to === name ? Number.POSITIVE_INFINITY : 0));
}
