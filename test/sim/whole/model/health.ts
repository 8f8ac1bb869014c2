import type { NodeHost } from '../machine/node-host.ts';
import type { Time } from '../machine/time.ts';

interface Affliction {
  readonly hosts: readonly string[];
  readonly startMs: number;
  endMs: number;
}

/** Time that a host gets to recover after its fault has ended, in milliseconds. */
const recoveryMs = 10_000;

/** Which hosts the faults have left alone. It does not ask the nodes whether they feel eligible. */
export class Health {
  /** Hosts whose links drop large packets of TCP. */
  readonly droppingLargeRequests = new Set<string>();
  readonly #time: Time;
  readonly #nodes: readonly NodeHost[];
  readonly #afflictions: Affliction[] = [];

  constructor(time: Time, nodes: readonly NodeHost[]) {
    this.#time = time;
    this.#nodes = nodes;
  }

  /** A fault befalls these hosts, by default all nodes, until the result is disposed. */
  afflict(hosts = this.#nodes.map(({ name }) => name)): Disposable {
    const affliction = { hosts, startMs: this.#time.nowMs, endMs: Number.POSITIVE_INFINITY };
    this.#afflictions.push(affliction);
    return {
      [Symbol.dispose]: () => {
        affliction.endMs = this.#time.nowMs;
      },
    };
  }

  isHealthy(host: string): boolean {
    return !this.#afflictions.some(({ hosts, endMs }) => hosts.includes(host) && this.#time.nowMs < endMs + recoveryMs);
  }

  /** Whether most voters are healthy. One that has lost its disk is not, until it has copied from the others. */
  get hasMajority(): boolean {
    return this.#hasMajorityAmong(this.#nodes);
  }

  /** Whether a majority needs a voter that rightly waits for a faulty node. */
  get mayWait(): boolean {
    if (this.#nodes.every(({ name }) => this.isHealthy(name))) return false;
    const waits = (node: NodeHost): boolean =>
      this.#comparesAfterAbsence(node) || this.#copiesAsSoleVoter(node) || this.#hasUnconfirmedJump(node);
    return !this.#hasMajorityAmong(this.#nodes.filter((node) => !waits(node)));
  }

  /**
   * "Voters judge each other only by their own requests, which are small." So the owner of a group or topic can seem
   * sound to them while its link drops the requests of callers. An owner that waits for the others has to hand over.
   */
  hasOwnerOutOfReach(group: string): boolean {
    return this.#nodes.some(({ name, running }) => {
      const driver = running?.queues?.driver;
      if (!this.droppingLargeRequests.has(name) || driver?.hasStarted !== true) return false;
      const nowMs = driver.clock.monotonicMs();
      const isWaiting = driver.progress.isWaiting || driver.queues.stalledSinceMs <= nowMs;
      return !isWaiting && driver.queues.mayDeliver(group, nowMs);
    });
  }

  /** "Of two nodes, a clock that has jumped counts as wrong until the other confirms it", which a faulty one cannot. */
  #hasUnconfirmedJump({ name, running }: NodeHost): boolean {
    const { own = [], other = [] } = Object.groupBy(this.#afflictions, ({ hosts }) =>
      hosts.includes(name) ? 'own' : 'other',
    );
    const recoveredMs = Math.max(...own.map(({ endMs }) => endMs)) + recoveryMs;
    const hadNoChance = other.some(({ startMs, endMs }) => startMs < recoveredMs && endMs > this.#time.nowMs);
    return this.#nodes.length === 2 && hadNoChance && running?.node.eligibility.members?.clockWrongByMs !== undefined;
  }

  /** A sole voter that starts "first copies from all nodes that it reaches". */
  #copiesAsSoleVoter({ name, config, running }: NodeHost): boolean {
    const hadFault = this.#afflictions.some(({ hosts }) => hosts.includes(name));
    const ahead = running?.node.eligibility.members?.ahead ?? [];
    return config.node.queues.voters.length === 1 && hadFault && ahead.some((member) => !this.isHealthy(member));
  }

  /** The comparison after an absence that is longer than pruning takes "can wait for a node that is slow or down". */
  #comparesAfterAbsence({ name, config, running }: NodeHost): boolean {
    const pruneMs = (config.node.pruneAfterSeconds ?? Number.POSITIVE_INFINITY) * 1_000;
    const wasAway = this.#afflictions.some(
      ({ hosts, startMs, endMs }) => hosts.includes(name) && endMs - startMs > pruneMs,
    );
    return wasAway && running?.node.eligibility.comparison?.blocksOwnership === true;
  }

  #hasMajorityAmong(nodes: readonly NodeHost[]): boolean {
    const healthy = nodes.filter(({ name, running }) => {
      const driver = running?.queues?.driver;
      return this.isHealthy(name) && driver !== undefined && !(driver.hasStarted && driver.queues.isRecovering);
    });
    const voters = healthy[0]?.config.node.queues.voters ?? [];
    return 2 * healthy.filter(({ name }) => voters.includes(name)).length > voters.length;
  }
}
