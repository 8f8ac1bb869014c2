import { Scheduler } from '@grapevine/cluster-node/background/scheduler.ts';
import { segmentFirstSeq } from '@grapevine/cluster-node/log/segment.ts';
import type { NodeMessage } from '@grapevine/cluster-node/network/wire/messages.ts';
import type { ClusterNode } from '@grapevine/cluster-node/node/cluster-node.ts';
import type { Members } from '@grapevine/cluster-node/reconciliation/members/members.ts';
import type { ReplicaEffect } from '@grapevine/cluster-node/replication/core/events.ts';
import { LogCloser } from '@grapevine/cluster-node/replication/log-closer.ts';
import type { KeyValueReader } from '@grapevine/cluster-node/store/key-value.ts';
import { seqKey, seqsFrom } from '@grapevine/cluster-node/store/keys.ts';
import type { IndexedLogStore } from '@grapevine/cluster-node/views/indexed-log-store.ts';
import { type Config, configSchema } from '@grapevine/shared/config/schema.ts';
import type { Settings } from '../plan/plan.ts';
import { type RuleSettings, rulesOf, unheard } from '../retention.ts';
import { Disk } from '../whole/machine/disk.ts';
import { NodeHost } from '../whole/machine/node-host.ts';
import type { SimProcess } from '../whole/machine/sim-process.ts';
import type { Cluster } from './cluster.ts';

/** A real node into which a test can look, and which it can make misbehave. */
export class ScriptedNode extends NodeHost {
  readonly index: number;
  /** Its settings for retention and pruning, if they differ from the cluster's; read at the start. */
  rules: Partial<RuleSettings> = {};
  /** Whether it erases by its own settings without a majority for them, as 0.6.0 does; read at the start. */
  erasesUnconfirmed = false;
  /** While set, alters what the node gossips. */
  alter: ((message: NodeMessage) => NodeMessage) | undefined;
  /** The log that it writes, or wrote last. */
  origin = '';
  readonly #cluster: Cluster;

  constructor(index: number, cluster: Cluster) {
    super(configOf(index, cluster.settings), cluster);
    this.index = index;
    this.#cluster = cluster;
    this.disk = this.#newDisk();
  }

  /** Throws unless it runs. */
  get node(): ClusterNode {
    if (this.running === undefined) throw new Error(`${this.name} does not run.`);
    return this.running.node;
  }

  /** What is on its disk, whether it runs or not. */
  get data(): KeyValueReader {
    return this.disk.database;
  }

  /** The erasures that it knows to be requested. */
  get erasures(): IndexedLogStore['erasures'] {
    return (this.node.log as IndexedLogStore).erasures;
  }

  /** The ids of the messages in its directory `set-aside`. */
  get setAside(): Set<string> {
    const files = [...this.disk.files].filter(([name]) => name.startsWith('set-aside/erased-elsewhere'));
    const lines = files.flatMap(([, text]) => text.split('\n').filter(Boolean));
    return new Set(lines.map((line) => JSON.parse(line).id));
  }

  override start(): void {
    this.config = configOf(this.index, { ...this.#cluster.settings, ...this.rules });
    super.start();
  }

  /** Returns the stored bytes of all segments of a log. */
  segments(origin: string): Uint8Array[] {
    return Array.from(this.data.range('segments', seqsFrom(origin, 0)), ([, bytes]) => bytes);
  }

  flip(origin: string, segment: Uint8Array, bit: number): void {
    const at = Math.floor(bit / 8) % segment.length;
    const value = segment.with(at, (segment[at] ?? 0) ^ (1 << (bit % 8)));
    void this.disk.database.write([{ table: 'segments', key: seqKey(origin, segmentFirstSeq(segment)), value }]);
  }

  loseData(): void {
    this.disk = this.#newDisk();
  }

  /** Copies the data directory; calling the result puts the copy in its place. */
  copyFolder(): () => void {
    return this.#restoring(this.disk.copy());
  }

  /** As `copyFolder`, but the node cannot tell that it runs from a copy. */
  snapshot(): () => void {
    return this.#restoring(Object.assign(this.disk.copy(), { identity: this.disk.identity }));
  }

  protected override onStarted(node: ClusterNode, process: SimProcess): void {
    this.origin = node.origin;
    const { settings } = node.eligibility.members as Members;
    if (this.erasesUnconfirmed) Object.defineProperty(settings, 'mayErase', { value: true });
    const { replica, log } = node;
    // A node closes logs only once there are 16 of them, which no short run reaches.
    const { fewestToClose: fewestLogs } = this.#cluster.settings;
    const append: ClusterNode['append'] = (records) => node.append(records);
    const closer = new LogCloser({ replica, closedLogs: log.closedLogs, append, logger: unheard, fewestLogs });
    if (fewestLogs === 1) new Scheduler(process, unheard).start([closer]);
  }

  protected override intercept(effect: ReplicaEffect): ReplicaEffect {
    this.#cluster.onEffect(this, effect);
    if (effect.type !== 'send' || this.alter === undefined) return effect;
    return { ...effect, message: this.alter(effect.message) };
  }

  #restoring(backup: Disk): () => void {
    return () => {
      this.disk = Object.assign(backup, { flushMs: this.disk.flushMs });
    };
  }

  #newDisk(): Disk {
    const { random, settings } = this.#cluster;
    return Object.assign(new Disk(random), { flushMs: (settings.writeMs[0] + settings.writeMs[1]) / 2 });
  }
}

/** Periods of seconds are shorter than the schema allows, so they are set after it. */
function configOf(index: number, settings: Settings & RuleSettings): Config {
  const { intervalMs, fanout, pushes: push, suspectAfterMs, deadAfterMs, forgetAfterMs, catchUpBytes } = settings;
  const { maxDatagramBytes, archiveAfterSeconds, pruneAfterSeconds } = settings;
  const seeds = [0, 1, 2].filter((seed) => seed !== index && seed < settings.nodes);
  const { node, ...rest } = configSchema.parse({
    node: {
      name: `node-${index + 1}`,
      seeds: seeds.map((seed) => `node-${seed + 1}:7201`),
      ...(settings.scrubs && { scrub: { passMs: 0, pauseMs: 2_000 } }),
    },
    archive: archiveAfterSeconds > 0 ? { servers: ['archive:4222'], removeAfterSeconds: archiveAfterSeconds } : {},
  });
  const gossip = {
    intervalMs,
    fanout,
    push,
    suspectAfterMs,
    deadAfterMs,
    forgetAfterMs,
    catchUpBytes,
    maxDatagramBytes,
  };
  return {
    ...rest,
    node: {
      ...node,
      gossip: { ...node.gossip, ...gossip },
      retention: [...rulesOf(settings).all],
      pruneAfterSeconds: pruneAfterSeconds || undefined,
    },
  };
}
