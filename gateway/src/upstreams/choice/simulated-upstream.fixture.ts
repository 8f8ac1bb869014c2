/** The health of instances and the choice among them, on simulated time. The test must mock `setTimeout`. */
import type { TestContext } from 'node:test';
import { defaultSlowStartMs } from '@grapevine/shared/config/gateway/upstream-schema.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { type Call, InstanceHealth, type JudgedRequest } from '../health/instance-health.ts';
import { admitted, chooseInstance, noPeers, setPeers } from './choose-instance.ts';
import { type Rank, unranked } from './ranked-choice.ts';

interface Request extends Partial<JudgedRequest> {
  /** What it does at every instance. */
  readonly outcome?: Outcome;
  /** The instance of a sticky request. */
  readonly at?: number;
}
interface Outcome {
  readonly ms: number;
  readonly fails?: boolean;
}
export type Behaviour = (random: SeededRandom, request: Request) => Outcome;

interface Load {
  readonly seconds: number;
  readonly perSecond: number;
  readonly callers?: number;
  /** Changes a request. */
  readonly shape?: (index: number) => Request | undefined;
}

const defaults = configSchema.parse({}).gateway;
const patienceMs = 5_000;

export function simulateUpstream({ mock }: TestContext, behaviours: Behaviour[], seed: number, isSticky = false) {
  const random = new SeededRandom(seed);
  const newInstance = () => {
    const host = { away: false, shouldAvoid: false };
    const open = new Map<Call, Outcome>();
    return { host, open, rank: unranked, health: new InstanceHealth(defaults, host), loadFor: () => open.size };
  };
  const instances = behaviours.map(newInstance);
  const peers = noPeers(isSticky, defaultSlowStartMs);
  const ports = { peers, random, rankOf: ({ rank }: ReturnType<typeof newInstance>) => rank };
  setPeers(instances, ports);
  let nowMs = 0;

  function advance(ms: number): void {
    const fromMs = nowMs;
    nowMs += ms;
    // The mock is slow, and pauses are long.
    const ticks = Math.floor(nowMs / 500) - Math.floor(fromMs / 500);
    if (ticks > 0) mock.timers.tick(500 * ticks);
    for (const { open, health } of instances) {
      for (const [call, outcome] of open) {
        const endMs = call.startedMs + Math.min(outcome.ms, patienceMs);
        if (endMs <= nowMs) open.delete(call);
        if (endMs > nowMs) health.waiting(call, nowMs);
        else if (outcome.ms > patienceMs) health.abandoned(call, endMs);
        else if (!outcome.fails) health.succeeded(call, endMs);
        else if (health.failed(call, endMs)) health.confirm(false);
      }
    }
  }

  /**
   * Returns each instance's percentage of the requests, and the percentage of all requests that instances have failed
   * or delayed.
   */
  function run({ seconds, perSecond, callers = 5, shape }: Load) {
    const counts = instances.map(() => 0);
    let [sent, bad] = [0, 0];
    for (; sent < seconds * perSecond; sent++, advance(1_000 / perSecond)) {
      const usual = { route: 'orders', caller: `user-${sent % callers}`, isTimed: true, upgrade: false };
      const shaped = shape?.(sent);
      const request = { method: 'GET', path: '/', ...usual, ...shaped };
      peers.isPredictable ||= request.at !== undefined;
      const instance =
        instances[request.at ?? instances.length] ?? chooseInstance(admitted(instances), request, ports, nowMs);
      if (instance === undefined) throw new Error('no instance was chosen');
      const index = instances.indexOf(instance);
      const outcome = request.outcome ?? behaviours[index]?.(random, request) ?? { ms: 0 };
      instance.open.set(instance.health.begin(request, peers, nowMs), outcome);
      counts[index] = (counts[index] ?? 0) + 1;
      if (request.outcome === undefined && (outcome.fails || outcome.ms > 1_000)) bad++;
    }
    return { shares: counts.map((count) => (100 * count) / sent), bad: (100 * bad) / sent };
  }

  return {
    run,
    behaviours,
    instances,
    rank(...ranks: Rank[]) {
      for (const [index, instance] of instances.entries()) instance.rank = ranks[index] ?? unranked;
      setPeers(instances, ports);
    },
    /** Adds a new process, and returns its health. */
    add(behaviour: Behaviour): InstanceHealth {
      const instance = newInstance();
      instance.health.warmUp.begin();
      instances.push(instance);
      behaviours.push(behaviour);
      setPeers(instances, ports);
      return instance.health;
    },
    failChecks() {
      for (const health of peers.all) health.checks.arePassing = false;
    },
    states: () => peers.all.map((health) => health.stateAt(nowMs, () => peers.all.some(({ isReady }) => isReady))),
    ejections: () => peers.all.reduce((sum, { ejections }) => sum + ejections, 0),
    [Symbol.dispose]() {
      for (const health of peers.all) health[Symbol.dispose]();
    },
  };
}
