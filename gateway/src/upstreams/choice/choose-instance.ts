import type { Random } from '@grapevine/shared/ports/random.ts';
import { FailedCallers } from '../health/failed-callers.ts';
import type { InstanceHealth, JudgedRequest, Peers } from '../health/instance-health.ts';
import { ServedKinds } from '../health/served-kinds.ts';
import { chooseByWeight, lowest, type Rank, smallestWeight } from './ranked-choice.ts';

export interface Candidate {
  readonly health: InstanceHealth;
  readonly host: { readonly away: boolean; readonly shouldAvoid: boolean };
  /** The open requests that a new request would compete with. */
  loadFor(request: JudgedRequest): number;
}

export interface ChoicePorts<Instance> {
  readonly peers: Peers;
  readonly rankOf: (instance: Instance) => Rank;
  readonly random: Random;
}

/** An instance that is about to be ejected gets this many times fewer requests. */
const suspicionPenalty = 27;
/**
 * Limits for how much suspicion and slowness can reduce an instance's share. The requests that the instance still gets
 * show when it has recovered.
 */
const maxSuspicion = 2;
const maxSlowness = 16;
/**
 * An instance that is warming up needs requests to become quick. So during a warm-up, a difference of up to this many
 * open requests between two instances is ignored.
 */
const coldLoad = 3;
/**
 * The suspicion from which the instance with the largest weight gets fewer requests. Suspicion measures how near an
 * instance is to an ejection, from 0 to 1; see `InstanceHealth.suspicionOf`.
 */
const yieldsAt = 2 / 3;
/** The factor for the weight of a standby, which is meant to get almost no requests. */
const standbySize = 1e-9;
/**
 * The share of an instance that is warming up is reduced only if a warmer instance has at least this part of the
 * largest weight, and so can take the requests.
 */
const standInShare = 1 / 4;

export function noPeers(isSticky: boolean, slowStartMs: number): Peers {
  const servedKinds = isSticky ? new ServedKinds() : undefined;
  const failedCallers = new FailedCallers<InstanceHealth>();
  return { all: [], isPredictable: false, sizes: new Map(), failedCallers, servedKinds, slowStartMs };
}

/** Records in `peers` which instances there are, and how requests are meant to be shared among them. */
export function setPeers<Instance extends Candidate>(
  instances: readonly Instance[],
  { peers, rankOf }: ChoicePorts<Instance>,
): void {
  const first = new Set(lowest(instances, (instance) => rankOf(instance).priority));
  const sizeOf = (one: Instance): number =>
    Math.max(smallestWeight, rankOf(one).weight) * (first.has(one) ? 1 : standbySize);
  peers.all = instances.map(({ health }) => health);
  peers.sizes = new Map(instances.map((instance) => [instance.health, sizeOf(instance)]));
  peers.isPredictable = peers.servedKinds !== undefined || first.size < instances.length;
}

/**
 * Returns the instances that have passed a check and are not isolated. Returns all instances if no instance is ready
 * and in use.
 */
export function admitted<Instance extends Candidate>(instances: readonly Instance[]): readonly Instance[] {
  if (!instances.some(({ health }) => health.isReady)) return instances;
  return instances.filter(({ health }) => health.checks.readiness === 'ready');
}

/** Returns the instance for a request, among `instances`, which all have capacity; undefined if the list is empty. */
export function chooseInstance<Instance extends Candidate>(
  instances: readonly Instance[],
  request: JudgedRequest,
  { peers, rankOf, random }: ChoicePorts<Instance>,
  nowMs: number,
): Instance | undefined {
  if (instances.length <= 1) return instances[0];
  const best = lowest(instances, tierOf);
  const sizeOf = ({ health }: Instance): number => peers.sizes.get(health) ?? 1;
  // Avoids an instance whose host is being tested, but only in favour of an instance that is at least as large. Every
  // quiet long poll causes such a test, which must not move requests to a canary or a standby.
  const preferred = best.filter(
    (one) => !one.host.shouldAvoid || best.every((other) => other.host.shouldAvoid || sizeOf(other) < sizeOf(one)),
  );
  // Avoids the instances at which this caller has just failed. This comes before the priority, because only another
  // instance can show whether the caller's requests fail everywhere.
  const untried = lowest(preferred, (one) => {
    if (!peers.failedCallers.hasFailed(request.caller, one.health, nowMs)) return 0;
    return Number(preferred.every((other) => sizeOf(other) === sizeOf(one)) || one.health.keepsFailingAt(nowMs));
  });
  const candidates = lowest(untried, (instance) => rankOf(instance).priority);
  const onTrial = request.isTimed ? candidates.find(({ health }) => health.awaitsTrial) : undefined;
  if (onTrial !== undefined || candidates.length === 1) return onTrial ?? candidates[0];
  const byWeight = chooseByWeight(candidates, rankOf, random, ({ health }, weight, largest) => {
    const suspicion = health.suspicionOf(request.route, nowMs);
    const ramp = health.warmUp.rampAt(peers.slowStartMs, nowMs);
    const canStandIn = (other: Instance): boolean =>
      rankOf(other).weight >= largest * standInShare && other.health.warmUp.rampAt(peers.slowStartMs, nowMs) > ramp;
    // During a warm-up, `ramp` grows to 1 and caps the instance's weight at that fraction of the largest weight. So the
    // weight of a canary, which is below the cap anyway, stays unchanged.
    const ramped = ramp < 1 && candidates.some(canStandIn) ? Math.min(weight, largest * ramp) : weight;
    // The instance with the largest weight gives up requests before it reaches the limit of suspicion. Otherwise the
    // smaller instances would get too few requests to show whether they are better.
    return suspicion >= (weight === largest ? yieldsAt : 1) ? ramped / penaltyFor(suspicion) : ramped;
  });
  if (byWeight !== undefined) return byWeight;
  // Two different instances: the second lies 1 to n - 1 positions before the first, in a circle.
  const at = random.below(candidates.length);
  const first = candidates[at];
  const second = candidates.at(at - 1 - random.below(candidates.length - 1));
  if (first === undefined || second === undefined) return undefined;
  // The choice is random, so that an instance that is only a little worse keeps a good share: a third if it is twice as
  // slow.
  return random.float() * (1 + costRatio(first, second, request, peers, nowMs)) < 1 ? first : second;
}

/** Returns the tier of an instance. An instance is used only if no instance has a lower tier. */
export function tierOf({ health, host }: Candidate): number {
  if (health.refuses) return 5;
  if (host.away) return 4;
  const isPaused = health.breaker.state !== 'closed' && !health.awaitsTrial;
  // An ejected instance stays in a worse tier even if all instances fail their checks.
  if (isPaused && (!health.checks.arePassing || health.checks.readiness !== 'ready')) return 3;
  // An instance that has served before is a better last resort than an instance that is still starting.
  if (health.checks.readiness !== 'ready') return 2;
  return isPaused || !health.checks.arePassing ? 1 : 0;
}

/** Returns how many times worse `a` is than `b`. The load is squared, so requests do not pile up where they hang. */
function costRatio(a: Candidate, b: Candidate, request: JudgedRequest, peers: Peers, nowMs: number): number {
  const { route } = request;
  const rampA = a.health.warmUp.rampAt(peers.slowStartMs, nowMs);
  const rampB = b.health.warmUp.rampAt(peers.slowStartMs, nowMs);
  // An instance that is warming up has few open requests because its share is small. Dividing by the ramp keeps that
  // from attracting more requests.
  const loadA = a.loadFor(request) / rampA;
  const loadB = b.loadFor(request) / rampB;
  const ignored =
    a.health.warmUp.isUnderWay || b.health.warmUp.isUnderWay ? clamp(loadA - loadB, -coldLoad, coldLoad) : 0;
  const load = ((loadA - Math.max(0, ignored) + 1) / (loadB + Math.min(0, ignored) + 1)) ** 2 * (rampB / rampA);
  const slowness = a.health.recordOf(route).slownessAgainst(b.health.recordOf(route));
  const suspicion = a.health.suspicionOf(route, nowMs) - b.health.suspicionOf(route, nowMs);
  return load * clamp(slowness, 1 / slownessLimit(b), slownessLimit(a)) * penaltyFor(suspicion);
}

const slownessLimit = ({ health }: Candidate): number => (health.warmUp.isUnderWay ? 1 : maxSlowness);
const penaltyFor = (suspicion: number): number => suspicionPenalty ** clamp(suspicion, -maxSuspicion, maxSuspicion);
const clamp = (value: number, least: number, most: number): number => Math.min(most, Math.max(least, value));
