import type { EntryDraft } from '@grapevine/cluster-node/log/entry-draft.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { SealedTransport } from '@grapevine/cluster-node/network/transport/sealed-transport.ts';
import { CleartextOpener, CleartextSealer } from '@grapevine/cluster-node/network/wire/cleartext.ts';
import type { Address } from '@grapevine/cluster-node/network/wire/messages.ts';
import { Opener, Sealer } from '@grapevine/cluster-node/network/wire/seal.ts';
import { spokenVersions } from '@grapevine/cluster-node/network/wire/version.ts';
import { withCopies } from '@grapevine/cluster-node/publishing/erasure-writer.ts';
import type { PublishOutcome } from '@grapevine/cluster-node/publishing/publisher.ts';
import { Publisher } from '@grapevine/cluster-node/publishing/publisher.ts';
import type { PublishOrder } from '@grapevine/cluster-node/replication/core/commits/writer.ts';
import type { ReplicaEffect, ReplicaEvent } from '@grapevine/cluster-node/replication/core/events.ts';
import { Replica, type ReplicaOptions } from '@grapevine/cluster-node/replication/core/replica.ts';
import { LogCloser } from '@grapevine/cluster-node/replication/log-closer.ts';
import { Eraser } from '@grapevine/cluster-node/retention/eraser.ts';
import { Retention } from '@grapevine/cluster-node/retention/retention.ts';
import { endRecord } from '@grapevine/cluster-node/views/erasure/ended-repetitions.ts';
import { erasureRecord } from '@grapevine/cluster-node/views/erasure/requested-erasures.ts';
import type { IndexedLogStore } from '@grapevine/cluster-node/views/indexed-log-store.ts';
import type { PublishRequest } from '@grapevine/shared/contracts/messages/publish.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Clock, systemClock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { clusterKeys } from './cluster-keys.ts';
import { rulesOf, unheard } from './retention.ts';
import type { Environment, SimNode } from './sim-node.ts';
import { SimStream } from './sim-stream.ts';
import { SimTransport } from './sim-transport.ts';

/** A node's port is its number plus this. */
export const firstPort = 1;

/** Interval between two passes of retention, the same as in the node, in milliseconds. */
const eraseEveryMs = 1_000;

/** The minimum delay of a timer: as with `setTimeout`, other events always run first. */
const shortestTimerMs = 0.1;

/** One process of a node: the node's own core, publisher and seals, on its simulated machine. */
export class SimProcess {
  readonly replica: Replica;
  /** The latest catch-up stream that it opened. */
  stream: SimStream | undefined;
  readonly #machine: SimNode;
  readonly #world: Environment;
  readonly #random: Random;
  readonly #publisher: Publisher | undefined;
  readonly #socket: SimTransport;
  readonly #transport: SealedTransport;
  #isLeaving = false;
  #isOver = false;
  #wakeAtMs = Number.POSITIVE_INFINITY;

  constructor(machine: SimNode, world: Environment, random: Random) {
    this.#machine = machine;
    this.#world = world;
    this.#random = random;
    const { signer, disk } = machine;
    this.#socket = new SimTransport(addressOf(machine.index), (to, bytes) => world.send(machine, to.port, bytes));
    this.#transport = new SealedTransport({
      transport: this.#socket,
      ...this.#protection(),
      maxDatagramBytes: this.#maxDatagramBytes,
    });
    this.replica = new Replica(this.#options(), {
      log: disk.log,
      hash: nodeTreeHash,
      verifier: world.signatures.verifier,
      signer,
      random,
    });
    if (disk.views !== undefined) {
      const { maxBodyBytes } = world.settings;
      this.#publisher = new Publisher({
        origin: signer.origin,
        views: disk.views,
        agreedClock: systemClock,
        maxBodyBytes,
        step: (event) => this.#enqueue(event),
        // A timeout here would hide a replica that forgets a publish.
        after: () => () => {},
      });
    }
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Datagrams that it could not open or decode, by reason. */
  get dropped(): Readonly<Record<string, number>> {
    return this.#transport.counts.dropped;
  }

  /** Starts to receive and send. */
  start(): void {
    this.#transport.onMessage((message, sender) => {
      this.#world.watcher.received(this.#machine, message);
      this.step({ type: 'message', sender, message });
    });
    this.#transport.onForeignVersion((version, sender) => this.step({ type: 'foreign-version', sender, version }));
    this.step({ type: 'wake' });
    const { store } = this.#machine.disk;
    if (store !== undefined) this.#startUpkeep(store);
  }

  /** Stops all its activity. */
  end(): void {
    this.#isOver = true;
    this.stream?.end();
  }

  leave(): void {
    this.#isLeaving = true;
    this.step({ type: 'leave' });
  }

  /** Publishes like a client's request. Never settles if the process ends first. */
  async publish(author: string, request: PublishRequest): Promise<PublishOutcome> {
    if (!this.replica.hasJoined) this.#world.situations.reached('refused before it knew its log');
    if (this.#isLeaving || !this.replica.hasJoined || this.#publisher === undefined) {
      throw new GrapevineError('UNAVAILABLE', `${this.#machine.name} does not accept publishes.`);
    }
    this.#world.unsettle();
    return this.#publisher.publish(author, request);
  }

  /** Erases messages like an operator's request. Never settles if the process ends first. */
  async erase(ids: readonly string[]): Promise<PublishOutcome> {
    const { views } = this.#machine.disk;
    if (this.#isLeaving || !this.replica.hasJoined || this.#publisher === undefined || views === undefined) {
      throw new GrapevineError('UNAVAILABLE', `${this.#machine.name} does not accept requests.`);
    }
    this.#world.unsettle();
    const publisher = this.#publisher;
    const write = (record: EntryDraft) => publisher.writeRecord(record, { acks: 1, timeoutMs: 0 });
    const messages = withCopies(views, ids);
    await Promise.all(messages.flatMap(({ id }) => endRecord(views, 'operator', id) ?? []).map(write));
    return write(erasureRecord('operator', messages));
  }

  async #append(records: readonly EntryDraft[]): Promise<void> {
    // After a failed write, the next search writes the record again.
    await this.#publisher?.append(records).catch(() => undefined);
  }

  /** Passes messages directly to the replica, without idempotency and even if it is not ready to write. */
  submit(orders: readonly PublishOrder[]): void {
    this.step({ type: 'publish', orders });
  }

  /** A datagram reaches its socket. */
  receive(bytes: Uint8Array, fromPort: number): void {
    this.#machine.loop.receive(bytes.length, () => this.#socket.deliver(bytes, addressOf(fromPort - firstPort)));
  }

  applySeeds(): void {
    this.step({ type: 'seeds', seeds: this.#seeds() });
  }

  step(event: ReplicaEvent): void {
    if (this.#isOver) return;
    for (const effect of this.replica.step(event, this.#machine.clock.now())) {
      this.#world.observe(this.#machine, effect);
      this.#carryOut(effect);
    }
    this.#scheduleWake();
  }

  #options(): ReplicaOptions {
    const { settings } = this.#world;
    const { name, index, signer, bootEpoch } = this.#machine;
    return {
      self: {
        name,
        origin: signer.origin,
        bootEpoch,
        incarnation: 0,
        heartbeat: 0,
        state: 'alive',
        versions: spokenVersions,
        udp: addressOf(index),
        http: addressOf(index),
        tls: false,
        catchingUp: false,
      },
      seeds: this.#seeds(),
      expectsPeers: false,
      intervalMs: settings.intervalMs,
      fanout: settings.fanout,
      pushes: settings.pushes,
      maxDatagramBytes: this.#maxDatagramBytes,
      seedsOnly: false,
      suspectAfterMs: settings.suspectAfterMs,
      deadAfterMs: settings.deadAfterMs,
      forgetAfterMs: settings.forgetAfterMs,
      queueBytes: settings.queueBytes,
      catchUpBytes: settings.catchUpBytes,
      pruneAfterMs: undefined,
      smallestRetentionMs: rulesOf(settings).smallestAgeMs,
    };
  }

  get #maxDatagramBytes(): number {
    const { maxDatagramBytes, oddDatagramBytes } = this.#world.settings;
    return this.#machine.index % 2 === 1 ? oddDatagramBytes : maxDatagramBytes;
  }

  #seeds(): Address[] {
    const { seeds, index } = this.#machine;
    return seeds.filter((seed) => seed !== index).map(addressOf);
  }

  #protection(): { sealer: Sealer | CleartextSealer; opener: Opener | CleartextOpener } {
    const { signer, keyFile, bootEpoch } = this.#machine;
    const { origin } = signer;
    if (!this.#world.settings.sealed)
      return { sealer: new CleartextSealer(origin), opener: new CleartextOpener(origin) };
    const ring = clusterKeys(keyFile);
    return { sealer: new Sealer({ key: ring.sealing, sender: origin, bootEpoch }), opener: new Opener(ring, origin) };
  }

  #carryOut(effect: ReplicaEffect): void {
    switch (effect.type) {
      case 'send':
        this.#send(effect);
        break;
      case 'commit':
        this.#commit(effect);
        break;
      case 'settled':
      case 'rejected':
        this.#world.unsettle();
        this.#publisher?.finish(effect);
        break;
      case 'catch-up':
        this.#openStream(effect);
        break;
      case 'catch-up-next':
        this.stream?.next();
        break;
      case 'catch-up-end':
        this.stream?.end();
        break;
      case 'clock-set-back':
        this.#machine.moveToNewOrigin();
        break;
      case 'notice':
        if (effect.notice.kind === 'outbid') this.#machine.raiseBootEpoch(effect.notice.bootEpoch);
        break;
      case 'advanced':
      case 'refused-segment':
        break;
    }
  }

  #send({ to, message, version }: Extract<ReplicaEffect, { type: 'send' }>): void {
    this.#transport.send(to, this.#machine.alter?.(message) ?? message, version);
  }

  #openStream(effect: Extract<ReplicaEffect, { type: 'catch-up' }>): void {
    const ends = { client: this.#machine, server: this.#world.node(effect.peer.http.port) };
    this.stream = new SimStream(effect, ends, this.#world, this.#random, (event) => this.#enqueue(event));
  }

  #commit({ commitId, segments }: Extract<ReplicaEffect, { type: 'commit' }>): void {
    const { disk, timing, signer } = this.#machine;
    const isClosed = disk.log.closedLogs.closed.has(signer.origin);
    if (isClosed && segments.some(({ segment }) => segment.origin === signer.origin)) {
      this.#world.situations.reached('closed log grew');
    }
    this.#world.unsettle();
    // Immediately: the end of the write has waited in the event loop already, and no event may come between a failure
    // and the replica.
    const finish = (event: ReplicaEvent): void => {
      try {
        this.step(event);
      } catch (error) {
        this.#world.fail(error);
      }
    };
    disk.commit(segments).then(
      () => finish({ type: 'committed', commitId }),
      (error: unknown) => {
        if (error === timing.trouble) finish({ type: 'commit-failed', commitId, reason: String(error) });
        else this.#world.fail(error);
      },
    );
  }

  /** Queues an event for the event loop, so that it never runs inside the promise that reports it. */
  #enqueue(event: ReplicaEvent): void {
    this.#world.schedule(0, () => {
      if (!this.#isOver) this.#machine.loop.run(() => this.step(event));
    });
  }

  /** The tasks that change what nodes gossip. Real nodes run all others. */
  #startUpkeep(store: IndexedLogStore): void {
    const { settings, situations } = this.#world;
    const { clock: machineClock } = this.#machine;
    const clock: Clock = {
      wallMs: () => machineClock.wallMs(),
      monotonicMs: () => machineClock.now().monotonicMs,
      setTimer() {
        throw new Error('These tasks set no timers.');
      },
    };
    const erasing = {
      store,
      hash: nodeTreeHash,
      clock,
      onCorruption: (corruption: Error) => this.#world.fail(corruption),
    };
    const eraser = new Eraser({ ...erasing, erasures: store.erasures, wipe: () => Promise.resolve() });
    const closer = new LogCloser({
      replica: this.replica,
      closedLogs: store.closedLogs,
      append: (records) => this.#append(records),
      logger: unheard,
      fewestLogs: settings.fewestToClose,
    });
    this.#repeat(async () => {
      await eraser.slice();
      if (await closer.close()) situations.reached('logs closed');
    });
    if (settings.eraseAfterSeconds === 0) return;
    const retention = new Retention({ ...erasing, rules: rulesOf(settings), mayHaveStaleMessages: () => false });
    this.#repeat(() => retention.slice());
  }

  /** Repeats a task at intervals, even if the disk fails meanwhile. */
  #repeat(work: () => Promise<unknown>): void {
    const again = (): void => this.#repeat(work);
    this.#world.schedule(eraseEveryMs * (0.5 + this.#random.float()), () => {
      if (this.#isOver) return;
      this.#world.unsettle();
      work().then(again, (error: unknown) => {
        if (error === this.#machine.timing.trouble || this.#isOver) again();
        else this.#world.fail(error);
      });
    });
  }

  #scheduleWake(): void {
    const nowMs = this.#world.nowMs();
    const atMs = Math.max(this.#machine.clock.simulatedMsAt(this.replica.wakeAtMs), nowMs + shortestTimerMs);
    if (atMs >= this.#wakeAtMs) return;
    this.#wakeAtMs = atMs;
    this.#world.schedule(atMs - nowMs, () => {
      if (this.#isOver || this.#isLeaving) return;
      this.#wakeAtMs = Number.POSITIVE_INFINITY;
      this.#enqueue({ type: 'wake' });
    });
  }
}

/** The port of a node's socket. */
export function portOf({ index }: SimNode): number {
  return firstPort + index;
}

/** The address of the node with this number. */
function addressOf(index: number): Address {
  return { host: '127.0.0.1', port: firstPort + index };
}
