/** Runs cases: a greedy caller and its neighbour on one cluster. */
import { catalogue, isErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import type { Case, Load } from './cases.ts';
import { GreedyCaller, type Plan, waiting } from './greedy-caller.ts';
import { Neighbour } from './neighbour.ts';
import { Scene } from './scene.ts';
import { Site, type State } from './site.ts';

/** The default wait of a publish for its replicas, in milliseconds. No bulk load may make the neighbour exceed it. */
const usualReplicaMs = 5_000;

export interface Result {
  /** Those in capitals are failures. test/README.md explains them. */
  readonly verdict: 'harmless' | 'forbidden' | 'HARMFUL' | 'UNCLEAR' | 'UNTESTED';
  /** The sizes of the arguments, what the greedy caller got, and what went wrong for the neighbour. */
  readonly details: string;
}

interface Running {
  readonly state: State;
  readonly site: Site;
  readonly neighbour: Neighbour;
}

export function isFailure({ verdict }: Result): boolean {
  return verdict === verdict.toUpperCase();
}

export class Neighbourhood implements AsyncDisposable {
  readonly #plans = new Map<Load, Plan | undefined>();
  readonly #bounds = new Map<string, number>();
  readonly #openCalls: number;
  #resources = new AsyncDisposableStack();
  #running: Running | undefined;

  /** `openCalls`: how many calls a greedy service makes if they stay open. */
  constructor(openCalls: number) {
    this.#openCalls = openCalls;
  }

  async run(one: Case): Promise<Result> {
    const result = await this.#attempt(one);
    if (result.verdict !== 'UNTESTED') return result;
    // On a busy machine, a refusal can come so late that its trial has counted as accepted.
    this.#plans.delete(one.load);
    // Calls that consist of many reads can use up their quota together, before any of them has ended.
    return this.#attempt(one, 1 / 2);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }

  /** The next case gets the same cluster, unless it needs another state, or this case was harmful or a bulk load. */
  async #attempt({ load, state }: Case, shareOfCalls = 1): Promise<Result> {
    const { site, neighbour } = await this.#runningIn(state);
    using greedy = new GreedyCaller(site, load);
    const plan = this.#plans.has(load) ? this.#plans.get(load) : await greedy.plan(this.#bounds, this.#openCalls);
    this.#plans.set(load, plan);
    if (plan === undefined) return { verdict: 'forbidden', details: '' };
    const calls = Math.ceil(plan.calls * shareOfCalls);
    const scene = await Scene.prepareFor(site, load);
    const sent = greedy.send(scene, { ...plan, calls });
    await neighbour.workDuring(sent, load.bulk === undefined ? undefined : usualReplicaMs);
    if (plan.staysOpen || greedy.outcomes.has(waiting)) await neighbour.workDuring(Promise.resolve());
    const { outcomes } = greedy;
    const problems = [...neighbour.problems, ...(await site.cluster.fatalLogLines())];
    // Bulk loads on one cluster would add up to many gigabytes.
    if (problems.length > 0 || load.bulk !== undefined) this.#running = undefined;
    const verdict = problems.length > 0 ? 'HARMFUL' : verdictOn([...outcomes.keys()], load);
    return { verdict, details: [describe(plan, outcomes), ...problems.slice(0, 4)].join('\n    ') };
  }

  async #runningIn(state: State): Promise<Running> {
    if (this.#running?.state === state) return this.#running;
    await this.#resources.disposeAsync();
    this.#resources = new AsyncDisposableStack();
    const site = await Site.start(this.#resources, state);
    const neighbour = await Neighbour.start(this.#resources, site);
    await neighbour.workDuring(Promise.resolve());
    if (neighbour.problems.length > 0) throw new Error(`without a greedy caller: ${neighbour.problems.join('; ')}`);
    this.#running = { state, site, neighbour };
    return this.#running;
  }
}

/** Judges the codes that the greedy caller got. A conflict, such as `NOT_YET`, shows that a call was executed too. */
function verdictOn(codes: readonly string[], { isAliased, bulk }: Load): Result['verdict'] {
  const isAccepted = (code: string): boolean => code === 'ok' || code === waiting;
  if (codes.some((code) => !isAccepted(code) && (!isErrorCode(code) || code === 'INTERNAL'))) return 'UNCLEAR';
  // The costly schema refuses every body, so an accepted body was not checked.
  if (bulk === 'check') return codes.includes('SCHEMA_MISMATCH') && !codes.includes('ok') ? 'harmless' : 'UNTESTED';
  const statuses = codes.filter(isErrorCode).map((code) => catalogue[code].status);
  const isExecuted = codes.includes('ok') || statuses.includes(409);
  const signsOfLoad = [waiting, 'OVERLOADED'];
  // The first aliases of a call can use up a quota, and a walk can outlast the gateway's timeout.
  if (isAliased === true) signsOfLoad.push('RATE_LIMITED');
  if (bulk === 'walk') signsOfLoad.push('UPSTREAM_TIMEOUT');
  const isLoad = signsOfLoad.some((code) => codes.includes(code));
  // The last calls of a burst can be on their way to the same refusal as all others.
  const isValid = statuses.every((status) => status === 429 || status >= 500);
  return isExecuted || (isLoad && isValid) ? 'harmless' : 'UNTESTED';
}

function describe({ sizes, leftOut }: Plan, outcomes: ReadonlyMap<string, number>): string {
  const given = [...Array.from(sizes, ([path, size]) => `${path}=${size}`), ...leftOut.map((path) => `no ${path}`)];
  return `(${given.join(', ')}) got ${Array.from(outcomes, ([code, count]) => `${count} ${code}`).join(', ')}`;
}
