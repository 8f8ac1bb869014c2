import type { Random } from '@grapevine/shared/ports/random.ts';
import type { InstanceHealth, JudgedRequest, Peers } from '../health/instance-health.ts';
import { chooseByWeight, lowest, type Rank } from './ranked-choice.ts';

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
  const preferred = lowest(instances, tierOf);
  // Before the priority: only another instance can show whether the caller's requests fail everywhere.
  const untried = lowest(preferred, ({ health }) =>
    Number(peers.failedCallers.hasFailed(request.caller, health, nowMs)),
  );
  const candidates = lowest(untried, (instance) => rankOf(instance).priority);
  const onTrial = request.isTimed ? candidates.find(({ health }) => health.awaitsTrial) : undefined;
  if (onTrial !== undefined || candidates.length === 1) return onTrial ?? candidates[0];
  const penaltyOf = ({ health }: Instance): number => penaltyFor(health.suspicionOf(request.route, nowMs));
  const byWeight = chooseByWeight(candidates, rankOf, random, penaltyOf);
  if (byWeight !== undefined) return byWeight;
  // Two different ones: the second lies 1 to n - 1 places before the first, in a circle.
  const at = random.below(candidates.length);
  const [first, second] = [candidates[at], candidates.at(at - 1 - random.below(candidates.length - 1))];
  if (first === undefined || second === undefined) return undefined;
  // By chance, so that an instance that is only a little worse keeps a good share: a third if it is twice as slow.
  return random.float() * (1 + costRatio(first, second, request, nowMs)) < 1 ? first : second;
}

/** Returns when an instance is used: only if there is none with a lower number. */
export function tierOf({ health, host }: Candidate): number {
  if (health.refuses) return 5;
  if (host.away) return 4;
  const isPaused = health.breaker.state !== 'closed' && !health.awaitsTrial;
  // An ejection counts even if all instances fail their checks.
  if (isPaused || !health.passesChecks) return isPaused && !health.passesChecks ? 3 : 2;
  // Its host is being tested, which also happens for every quiet long poll.
  return host.doubtful ? 1 : 0;
}

/** Returns how many times worse `a` is than `b`. Load counts squared, so requests do not pile up where they hang. */
function costRatio(a: Candidate, b: Candidate, request: JudgedRequest, nowMs: number): number {
  const { route } = request;
  const slowness = a.health.recordOf(route).slownessAgainst(b.health.recordOf(route));
  const suspicion = a.health.suspicionOf(route, nowMs) - b.health.suspicionOf(route, nowMs);
  return (
    ((a.loadFor(request) + 1) / (b.loadFor(request) + 1)) ** 2 *
    clamp(slowness, 1 / maxSlowness, maxSlowness) *
    penaltyFor(suspicion)
  );
}

const penaltyFor = (suspicion: number): number => suspicionPenalty ** clamp(suspicion, -maxSuspicion, maxSuspicion);
const clamp = (value: number, least: number, most: number): number => Math.min(most, Math.max(least, value));
