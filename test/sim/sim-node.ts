import type { NodeMessage } from '@grapevine/cluster-node/network/wire/messages.ts';
import type { ReplicaEffect } from '@grapevine/cluster-node/replication/core/events.ts';
import type { Replica } from '@grapevine/cluster-node/replication/core/replica.ts';
import { isCopy } from '@grapevine/cluster-node/store/data-directory/origin-database.ts';
import type { HeadSigner } from '@grapevine/shared/log/head.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Watcher } from './check/watcher.ts';
import { type DiskEnvironment, DiskTiming } from './disk/disk-timing.ts';
import type { DiskSchedule, NodeDisk } from './disk/node-disk.ts';
import { NodeClock } from './node-clock.ts';
import { NodeLoop } from './node-loop.ts';
import type { Settings } from './plan/plan.ts';
import type { Signatures } from './signatures.ts';
import { SimProcess } from './sim-process.ts';
import type { StreamEnvironment } from './sim-stream.ts';

/** What a simulated node needs of the simulated world. */
export interface Environment extends StreamEnvironment, DiskEnvironment {
  readonly settings: Settings;
  readonly signatures: Signatures;
  readonly watcher: Watcher;
  /** The node at a port. */
  node(port: number): SimNode;
  send(from: SimNode, toPort: number, bytes: Uint8Array): void;
  /** Called with every effect before it is carried out, for the checker. */
  observe(node: SimNode, effect: ReplicaEffect): void;
  /** Called when there is new data on the disk of `node`. */
  flushed(node: SimNode): void;
  /** Ends the simulation with an unexpected error. */
  fail(error: unknown): void;
}

export type DiskMaker = (schedule: DiskSchedule) => NodeDisk;

/** The process of a leaving node ends when no writes are left; this is the interval between checks, in milliseconds. */
const leaveCheckMs = 10;

/** One node's machine: disk, clocks, data directory and configuration, and the process that runs on it, if any. */
export class SimNode {
  readonly index: number;
  readonly name: string;
  readonly disk: NodeDisk;
  readonly timing: DiskTiming;
  readonly clock: NodeClock;
  readonly loop: NodeLoop;
  process: SimProcess | undefined;
  /** Its configured seeds. */
  seeds: readonly number[];
  /** Numbers of the cluster's keys in its key file, the sealing one first; read at the start. */
  keyFile: readonly number[] = [0];
  /** While set, alters what the node sends before it is sealed. */
  alter: ((message: NodeMessage) => NodeMessage) | undefined;
  #signer: HeadSigner;
  #bootEpoch = 0;
  /** The identity of the database file, and the one that the data directory has recorded for its origin. */
  #database = 'original';
  #originDatabase: string | undefined;
  #starts = 0;
  #startsAgain = false;
  readonly #world: Environment;
  readonly #random: Random;

  constructor(index: number, world: Environment, random: Random, makeDisk: DiskMaker) {
    this.index = index;
    this.name = `node-${index + 1}`;
    this.#world = world;
    this.#random = random;
    this.seeds = Array.from({ length: Math.min(world.settings.nodes, 3) }, (_, seed) => seed);
    this.clock = new NodeClock(() => world.nowMs());
    this.loop = new NodeLoop(world);
    this.#signer = world.signatures.signer(random.bytes(32));
    this.timing = new DiskTiming(world, this.loop, random, () => world.flushed(this));
    this.disk = makeDisk(this.timing);
  }

  /** Changes when the data directory is lost or copied, and when the clock is set back far. */
  get signer(): HeadSigner {
    return this.#signer;
  }

  /** Stored in the data directory, and lost with it. */
  get bootEpoch(): number {
    return this.#bootEpoch;
  }

  get running(): boolean {
    return this.process !== undefined;
  }

  get replica(): Replica | undefined {
    return this.process?.replica;
  }

  /** Starts a process, unless one is running. It is ready once the disk has been read, at the same simulated time. */
  start(): void {
    if (this.running) return;
    const start = ++this.#starts;
    this.#startsAgain = false;
    this.loop.restart();
    this.timing.restart();
    this.clock.start();
    this.#world.unsettle();
    this.disk.open().then(
      () => this.#world.schedule(0, () => start === this.#starts && !this.running && this.#run()),
      (error: unknown) => this.#world.fail(error),
    );
  }

  /** Starts a process after the leaving one has ended. */
  startAgain(): void {
    if (this.process?.isLeaving === true) this.#startsAgain = true;
    else this.start();
  }

  /** The process crashes. `keepsWrite`: see `NodeDisk.crash`. */
  crash(keepsWrite: boolean): void {
    if (this.process === undefined) return;
    this.#world.watcher.ended(this);
    this.process.end();
    this.process = undefined;
    this.loop.restart();
    this.timing.restart();
    if (this.disk.crash(keepsWrite)) this.#world.situations.reached('write survived its process');
  }

  /** The process announces that it leaves, and ends when everything it accepted is flushed. */
  leave(): void {
    const leaving = this.process;
    if (leaving === undefined || leaving.isLeaving) return;
    leaving.leave();
    const look = (): void => {
      if (this.process !== leaving) return;
      if (!leaving.replica.idle) {
        this.#world.schedule(leaveCheckMs, look);
        return;
      }
      this.crash(false);
      if (this.#startsAgain) this.start();
    };
    this.#world.schedule(leaveCheckMs, look);
  }

  /** The registry returns other seeds, to this process and to later ones. */
  changeSeeds(seeds: readonly number[]): void {
    this.seeds = seeds;
    this.process?.applySeeds();
  }

  /** The data directory is lost: the next process starts as a new origin. Only while no process runs. */
  loseData(): void {
    this.disk.wipe();
    this.#signer = this.#world.signatures.signer(this.#random.bytes(32));
    this.#bootEpoch = 0;
  }

  /** Copies the data directory; calling the result puts the copy in its place, only while no process runs. */
  copyFolder(): () => void {
    const restore = this.disk.backUp();
    const [signer, bootEpoch, originDatabase] = [this.#signer, this.#bootEpoch, this.#originDatabase];
    return () => {
      restore();
      [this.#signer, this.#bootEpoch, this.#originDatabase] = [signer, bootEpoch, originDatabase];
      this.#database = `copy of ${this.#database}`;
    };
  }

  /** As in the node's service: the process ends, and the next one has a new origin on the same disk. */
  moveToNewOrigin(): void {
    const leaving = this.process;
    this.#world.schedule(0, () => {
      if (this.process !== leaving) return;
      this.#world.situations.reached('log left in the future');
      this.crash(false);
      this.#signer = this.#world.signatures.signer(this.#random.bytes(32));
      this.start();
    });
  }

  raiseBootEpoch(epoch: number): void {
    this.#bootEpoch = Math.max(this.#bootEpoch, epoch);
  }

  /** A datagram reaches the machine. */
  receive(bytes: Uint8Array, fromPort: number): void {
    this.process?.receive(bytes, fromPort);
  }

  #run(): void {
    // As `retireCopiedOrigin` does.
    if (isCopy(this.#originDatabase, this.#database))
      this.#signer = this.#world.signatures.signer(this.#random.bytes(32));
    this.#originDatabase = this.#database;
    // As `claimBootEpoch` does.
    this.#bootEpoch = Math.max(this.clock.wallMs(), this.#bootEpoch + 1);
    this.process = new SimProcess(this, this.#world, this.#random);
    this.process.start();
  }
}
