import type { Random } from '@grapevine/shared/ports/random.ts';
import type { InstanceHealth, JudgedRequest, Peers } from '../health/instance-health.ts';
import { chooseByWeight, type Rank } from './ranked-choice.ts';

export interface Candidate {
  readonly health: InstanceHealth;
  readonly host: { readonly away: boolean; readonly doubtful: boolean };
  /** The open requests that one more would compete with. */
  loadFor(request: JudgedRequest): number;
}

export interface ChoicePorts<Instance> {
  readonly peers: Peers;
  readonly rankOf: (instance: Instance) => Rank;
  readonly random: Random;
}

/** How many times fewer requests an instance gets just before its ejection. */
const suspicionPenalty = 27;
/** Limits of what suspicion and slowness take away. The remaining requests show when an instance has recovered. */
const maxSuspicion = 2;
const maxSlowness = 16;

/** Returns the instance for a request, among some that have capacity; undefined if there are none. */
export function chooseInstance<Instance extends Candidate>(
  instances: readonly Instance[],
  request: JudgedRequest,
  { peers, rankOf, random }: ChoicePorts<Instance>,
  nowMs: number,
): Instance | undefined {
  if (instances.length <= 1) return instances[0];
  const failedAt = peers.failedCallers.of(request.caller);
  const preferred = lowest(instances, tierOf);
  const untried = failedAt === undefined ? preferred : lowest(preferred, ({ health }) => Number(failedAt.has(health)));
  const candidates = lowest(untried, (instance) => rankOf(instance).priority);
  const onTrial = request.isTimed ? candidates.find(({ health }) => health.awaitsTrial) : undefined;
  const chosen = onTrial ?? (candidates.length === 1 ? candidates[0] : chooseByWeight(candidates, rankOf, random));
  if (chosen !== undefined) return chosen;
  const at = random.below(candidates.length);
  const [first, second] = [candidates[at], candidates.at(at - 1 - random.below(candidates.length - 1))];
  if (first === undefined || second === undefined) return undefined;
  // By chance, so that an instance that is only a little worse keeps a good share: a third if it is twice as slow.
  return random.float() * (1 + costRatio(first, second, request, nowMs)) < 1 ? first : second;
}

/** Returns when an instance is used: only if there is none with a lower number. */
export function tierOf({ health, host }: Candidate): number {
  if (health.refuses) return 4;
  if (host.away) return 3;
  if (!health.isInUse && !(health.awaitsTrial && health.passesChecks)) return 2;
  // Its host is being tested, which also happens for every quiet long poll.
  return host.doubtful ? 1 : 0;
}

export function lowest<Item>(items: readonly Item[], numberOf: (item: Item) => number): readonly Item[] {
  const least = Math.min(...items.map(numberOf));
  return items.filter((item) => numberOf(item) === least);
}

/** Returns how many times worse `a` is than `b`. Load counts squared, so requests do not pile up where they hang. */
function costRatio(a: Candidate, b: Candidate, request: JudgedRequest, nowMs: number): number {
  const { route } = request;
  const slowness = a.health.recordOf(route).slownessAgainst(b.health.recordOf(route));
  const suspicion = a.health.suspicionOf(route, nowMs) - b.health.suspicionOf(route, nowMs);
  return (
    ((a.loadFor(request) + 1) / (b.loadFor(request) + 1)) ** 2 *
    clamp(slowness, 1 / maxSlowness, maxSlowness) *
    suspicionPenalty ** clamp(suspicion, -maxSuspicion, maxSuspicion)
  );
}

const clamp = (value: number, least: number, most: number): number => Math.min(most, Math.max(least, value));
