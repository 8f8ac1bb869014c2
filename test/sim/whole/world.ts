import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { startBff } from './machine/bff-host.ts';
import { NodeHost } from './machine/node-host.ts';
import { Surroundings } from './machine/surroundings.ts';
import { Excuses } from './model/excuses.ts';
import { Health } from './model/health.ts';
import { archiveExpiryPauseMs, configOf, nodeNames, type Setting } from './setting.ts';

/** The errors by which the APIs say that a call has no certain outcome yet, and may be repeated. */
const passing =
  /^(UNAVAILABLE|UPSTREAM_\w+|NO_QUORUM|NOT_YET|OVERLOADED|OUTCOME_UNKNOWN|DISK_\w+|ARCHIVE_UNAVAILABLE)$/;

/** Calls take most of a run's CPU time, so they gather around the moments at which faults begin and end. */
const [stirMs, calmFactor] = [3_000, 10];

export const service: Caller = { identity: { subject: 'app', scopes } };

/** A cluster of real nodes and BFFs' clients, on simulated machines. */
export class World extends Surroundings {
  readonly setting: Setting;
  readonly nodes: NodeHost[];
  /**
   * The only node that may lose data, or get a wrong clock or rule: the manual promises that one such node does no
   * harm. A sole voter is never that one.
   */
  readonly suspect: NodeHost;
  readonly excuses: Excuses;
  readonly health: Health;
  /** A BFF on a host of its own. */
  readonly edge: ClusterClient;
  /** That one, and one that shares the clock and the network of the suspect. */
  readonly bffs: readonly ClusterClient[];
  /** No fault of the network reaches this one. */
  readonly operator: ClusterClient;
  /** When a fault has last begun during a publish. */
  struckMs = Number.NEGATIVE_INFINITY;
  #isBusy = true;
  #stirredUntilMs = 0;
  #stirred = Promise.withResolvers<void>();
  #lastNumber: number;

  constructor(seed: number, setting: Setting) {
    super(seed);
    this.setting = setting;
    this.links.latencyMs = setting.latencyMs;
    this.archive.expiryPauseMs = archiveExpiryPauseMs;
    this.nodes = nodeNames(setting).map((name) => new NodeHost(configOf(name, setting), this));
    this.#lastNumber = setting.nodes;
    this.suspect = this.pick(this.nodes.length === 2 ? this.nodes.slice(1) : this.nodes);
    this.excuses = new Excuses(this.time, this.suspect, this.nodes);
    this.health = new Health(this.time, this.nodes);
    this.edge = this.#startBff({ name: 'edge', clockAheadMs: 0 });
    this.bffs = [this.edge, this.#startBff(this.suspect)];
    this.operator = this.#startBff({ name: 'operator', clockAheadMs: 0 });
  }

  /** False once callers should begin nothing new. */
  get isBusy(): boolean {
    return this.#isBusy;
  }

  /** The new node has the settings of the others, and does not run yet. */
  addNode(): NodeHost {
    const { config } = this.suspect;
    const seeds = this.nodes.map(({ name }) => `${name}:${config.node.udpPort}`);
    const node = new NodeHost({ ...config, node: { ...config.node, name: `node-${++this.#lastNumber}`, seeds } }, this);
    this.nodes.push(node);
    return node;
  }

  /** Makes the callers busy for some seconds, and resolves early in that time, so that a change meets open calls. */
  stir(): Promise<void> {
    this.#stirredUntilMs = this.time.nowMs + stirMs;
    this.#stirred.resolve();
    this.#stirred = Promise.withResolvers();
    return this.time.sleep((stirMs / 4) * this.random.float());
  }

  endCalls(): void {
    this.#isBusy = false;
    this.#stirred.resolve();
  }

  pick<Item>(items: readonly Item[]): Item {
    const item = items[this.random.below(items.length)];
    if (item === undefined) throw new RangeError('Expected something to pick from.');
    return item;
  }

  /** Repeats `act` while the run is busy: every `everyMs` on average after a stir, and otherwise less often. */
  async repeat(everyMs: number, act: () => Promise<unknown>): Promise<void> {
    const pause = (factor: number): Promise<void> => this.time.sleep(2 * factor * everyMs * this.random.float());
    while (this.isBusy) {
      if (this.time.nowMs > this.#stirredUntilMs) await Promise.race([pause(calmFactor), this.#stirred.promise]);
      await pause(1);
      await act();
    }
  }

  /** Repeats a call until it succeeds. */
  async insist<Result>(what: string, send: (bff: ClusterClient) => Promise<Result>): Promise<Result> {
    for (; ; await this.time.sleep(1_000)) {
      const outcome = await this.call(what, send, ['TOO_FEW_COPIES']);
      if (outcome !== 'failed' && outcome !== 'TOO_FEW_COPIES') return outcome;
    }
  }

  /**
   * Makes a call at some BFF. Returns its result, or the code of its error: one of `expected`, or `failed` for one that
   * may pass. Any other error breaks a promise.
   */
  async call<Result, const Code extends string = never>(
    what: string,
    send: (bff: ClusterClient) => Promise<Result>,
    expected: readonly Code[] = [],
    bff = this.pick(this.bffs),
  ): Promise<Result | Code | 'failed'> {
    const startedMs = this.time.nowMs;
    try {
      return await send(bff);
    } catch (error) {
      // The caller has given up.
      if (error instanceof DOMException && error.name === 'TimeoutError') return 'failed';
      if (!(error instanceof GrapevineError)) throw error;
      this.story.note('call', `${what}: ${error.code} (${error.message})`);
      const code = expected.find((one) => one === error.code);
      const isAllowed =
        code !== undefined || passing.test(error.code) || this.excuses.allowsError(error.code, startedMs);
      this.story.expect(isAllowed, 'calls fail only as the manual says', `${what}: ${error.code}`, what);
      return code ?? 'failed';
    }
  }

  #startBff(host: Parameters<typeof startBff>[0]): ClusterClient {
    return startBff(host, nodeNames(this.setting), this);
  }
}
