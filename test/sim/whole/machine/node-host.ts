import { StaticRegistry } from '@grapevine/cluster-node/network/registry/static-registry.ts';
import { Opener, Sealer } from '@grapevine/cluster-node/network/wire/seal.ts';
import type { ClusterNode } from '@grapevine/cluster-node/node/cluster-node.ts';
import { nodeStoreOn } from '@grapevine/cluster-node/node/node-store.ts';
import type { QueueDriver } from '@grapevine/cluster-node/queues/driver/queue-driver.ts';
import { receiptText } from '@grapevine/cluster-node/queues/driver/requests/receipts.ts';
import type { ReplicaEffect, ReplicaEvent } from '@grapevine/cluster-node/replication/core/events.ts';
import { type AssembledNode, assembleNode } from '@grapevine/cluster-node/start/assemble-node.ts';
import type { Network, NodePorts } from '@grapevine/cluster-node/start/node-ports.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Registry } from '@prometheus-io/client';
import { clusterKeys } from '../../cluster-keys.ts';
import { Disk } from './disk.ts';
import { FaultyPorts } from './faulty-ports.ts';
import { fetchFrom, serveOn } from './http.ts';
import { type Host, SimProcess } from './sim-process.ts';
import { identityKeys, type Surroundings } from './surroundings.ts';

/** Time after which a supervisor kills a node that does not stop, in milliseconds. */
const stopMs = 9_000;

/** The message of the errors of a port that a fault lets fail. */
export const injectedFailure = 'the port has failed';

/** A machine that runs the real node, with all its ports in memory. */
export class NodeHost implements Host {
  readonly name: string;
  clockAheadMs = 0;
  /** It applies from the next start on. */
  cpuMsPerKib = 0;
  /** Since when it can hear from most nodes that its clock is wrong. */
  contradictedSinceMs = Number.POSITIVE_INFINITY;
  /** Both apply from the next start on. */
  config: Config;
  disk: Disk;
  /** Undefined while no node runs. */
  process: SimProcess | undefined;
  /** Undefined until the node has started. */
  running: AssembledNode | undefined;
  /** The logs that it has written. */
  readonly origins = new Set<string>();
  /** Lets the operator act on the error of a start. Returns whether the manual has a remedy for it. */
  remedy: ((error: unknown) => boolean) | undefined;
  readonly faultyPorts = new FaultyPorts();
  readonly #world: Surroundings;

  constructor(config: Config, world: Surroundings) {
    this.name = config.node.name;
    this.config = config;
    this.disk = new Disk(world.random);
    this.#world = world;
  }

  /** Does nothing if a node runs. Like a supervisor, it restarts a node that ends by itself. */
  start(): void {
    if (this.process !== undefined) return;
    const process = new SimProcess(this, this.#world.time);
    this.process = process;
    const run = async (): Promise<void> => {
      const running = await assembleNode(this.config, this.#portsOf(process));
      if (!process.isAlive) return;
      this.running = running;
      this.origins.add(running.node.origin);
      this.#watch(running.node, process);
      if (running.queues !== undefined) this.#watchLeases(running.node, running.queues.driver);
      this.onStarted?.(running.node, process);
      await running.ended;
      if (this.running !== running) return;
      await this.stop();
      this.start();
    };
    run().catch((error: unknown) => {
      // A new database cannot be created on a full disk, and a directory serves only the node with its name.
      const refusals = this.config.node.name === this.name ? ['DISK_FULL'] : ['DISK_FULL', 'DATA_DIR_FOREIGN'];
      const isRefused = error instanceof GrapevineError && refusals.includes(error.code);
      const isExpected = isRefused || String(error).includes(injectedFailure) || this.remedy?.(error) === true;
      if (!isExpected) return this.#world.story.crashed(this.name, error);
      this.#world.story.note('warning', `${this.name} cannot start: ${error}`);
      process.setTimer(() => {
        this.kill();
        this.start();
      }, 1_000);
    });
  }

  get isReady(): boolean {
    const { node, queues } = this.running ?? {};
    return node !== undefined && node.unready() === undefined && queues?.service.isAboutToVote !== true;
  }

  async restartWith(changes: Partial<Config['node']>): Promise<void> {
    this.config = { ...this.config, node: { ...this.config.node, ...changes } };
    await this.stop();
    this.start();
  }

  kill(): void {
    this.process?.kill();
    this.process = undefined;
    this.running = undefined;
  }

  /** Stops the node gracefully. */
  async stop(): Promise<void> {
    const { process, running } = this;
    this.running = undefined;
    const stopping = running?.stop().then(() => true) ?? true;
    const hasStopped = (await Promise.race([stopping, this.#world.time.sleep(stopMs)])) === true;
    const isExcused = process?.isAlive !== true || process.hasStalled;
    this.#world.story.expect(hasStopped || isExcused, `a node stops within ${stopMs / 1_000} s`, this.name);
    if (this.process === process) this.kill();
  }

  protected onStarted?(node: ClusterNode, process: SimProcess): void;

  /** Returns the effect to carry out instead. */
  protected intercept?(effect: ReplicaEffect): ReplicaEffect;

  #watch(node: ClusterNode, process: SimProcess): void {
    const watched = { name: this.name, node, disk: this.disk, wallMs: () => process.wallMs() };
    const step = node.replica.step.bind(node.replica);
    node.replica.step = (event, ...rest) => {
      if (hasIdempotencyKeys(event)) for (const watch of this.#world.publishWatchers) watch(this.name);
      return step(event, ...rest).map((effect) => {
        this.#world.invariants.check(watched, effect);
        for (const { segment } of effect.type === 'commit' ? effect.segments : []) {
          watched.disk.noteReceived(segment);
          process.cpu.spend(segment.bytes.length);
        }
        return this.intercept?.(effect) ?? effect;
      });
    };
  }

  #watchLeases({ origin, replica }: ClusterNode, driver: QueueDriver): void {
    const request = driver.request.bind(driver);
    driver.request = async (asked, ...signals) => {
      const response = await request(asked, ...signals);
      for (const delivery of response.type === 'leased' ? response.deliveries : []) {
        const owner = { origin, sizes: new Map(replica.flushed.vector) };
        for (const watch of this.#world.leaseWatchers) watch(asked.group, receiptText(delivery), owner);
      }
      return response;
    };
  }

  #portsOf(process: SimProcess): NodePorts {
    const { random, archive, story } = this.#world;
    const { disk, config } = this;
    const watched = <Port extends object>(port: Port, prefix = ''): Port =>
      this.#world.watchesPorts ? this.faultyPorts.wrap(port, process, prefix) : port;
    const ports = watched<Omit<NodePorts, 'openStore' | 'cpu'>>({
      clock: process,
      lastingClock: process.lasting,
      random: new SeededRandom(random.below(2 ** 32)),
      verifier: { verify: this.#world.verify, verifyAhead: () => process.wait(0.1) },
      directory: disk.directory(process),
      logger: story.loggerOf(this.name),
      metrics: new Registry(),
      finishLeftWork: async () => {},
      openArchive: async () => (config.archive.servers.length > 0 ? archive.connect(process) : undefined),
      openNetwork: async () => this.#networkOf(process, config),
    });
    // The store is the node's own code. Its port is the database below it.
    return {
      ...ports,
      cpu: process.cpu,
      archiveExpiryPauseMs: archive.expiryPauseMs,
      openStore: (observer) => nodeStoreOn(watched(disk.open(process, observer), 'database.'), process),
    };
  }

  #networkOf(process: SimProcess, { node }: Config): Network {
    const { connections } = this.#world;
    const datagrams = this.#world.datagrams.open(process, node.udpPort);
    const keys = clusterKeys([1]);
    return {
      host: this.name,
      registry: new StaticRegistry(node.seeds),
      datagrams,
      maxDatagramBytes: 1_400,
      seal: async (sender, bootEpoch) => ({
        sealer: new Sealer({ key: keys.sealing, sender, bootEpoch }),
        opener: new Opener(keys, sender),
      }),
      identityKeys,
      fetch: fetchFrom(connections, process),
      serve: serveOn(connections, process, node.httpPort),
      reload: async () => {},
      [Symbol.asyncDispose]: datagrams.close,
    };
  }
}

/** Whether it is a publish that a BFF may repeat at another node. Conditional publishes have a window. */
function hasIdempotencyKeys(event: ReplicaEvent): boolean {
  const orders = event.type === 'publish' ? event.orders.filter(({ window }) => window === undefined) : [];
  return orders.some(({ drafts }) => drafts.some(({ idempotencyKey }) => idempotencyKey !== undefined));
}
