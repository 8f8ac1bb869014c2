import { segmentFirstHlc } from '@grapevine/cluster-node/log/segment.ts';
import type { ClusterNode } from '@grapevine/cluster-node/node/cluster-node.ts';
import type { ReplicaEffect } from '@grapevine/cluster-node/replication/core/events.ts';
import { hlcMs, maxAheadMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import { advertisedSizes, counterMs } from '../../check/checker.ts';
import { type Broken, guarantees } from '../../check/violation.ts';
import type { Disk } from '../machine/disk.ts';
import type { Story } from '../story.ts';

type Effect<Type> = Extract<ReplicaEffect, { type: Type }>;

/** A running node, with what only the simulation knows about it. */
export interface Watched {
  readonly name: string;
  readonly node: ClusterNode;
  readonly disk: Disk;
  wallMs(): number;
}

/**
 * Checks each effect of replication against the disks. Callers would notice a broken invariant only if a fault followed
 * within milliseconds.
 */
export class Invariants {
  readonly #story: Story;
  /** Every disk that a node has run on, with the node's name. A copy counts even if its disk was lost later. */
  readonly #disks = new Map<Disk, string>();
  /** The latest time that each node's own clock has shown, in milliseconds. */
  readonly #latestWallMs = new Map<string, number>();

  constructor(story: Story) {
    this.#story = story;
  }

  /** Call it before the effect is carried out. */
  check(watched: Watched, effect: ReplicaEffect): void {
    const { name, disk } = watched;
    this.#disks.set(disk, name);
    this.#latestWallMs.set(name, Math.max(this.#latestWallMs.get(name) ?? 0, watched.wallMs()));
    if (effect.type === 'send') this.#checkAdvertised(watched, effect);
    else if (effect.type === 'settled') this.#checkAcknowledged(watched, effect);
    else if (effect.type === 'commit') this.#checkDates(watched, effect);
  }

  #checkAdvertised({ name, node, disk }: Watched, { message }: Effect<'send'>): void {
    for (const [origin, size] of advertisedSizes(message, node.log.closedLogs)) {
      const flushed = disk.mostFlushed(origin);
      if (size > flushed) this.#fail('C3', `${name} advertised ${size} entries of ${origin}, and has ${flushed}`);
    }
  }

  #checkAcknowledged({ name, node: { origin }, disk }: Watched, { placements, heldBy }: Effect<'settled'>): void {
    const seq = placements.at(-1)?.seq;
    if (seq === undefined) return;
    if (disk.mostFlushed(origin) <= seq) this.#fail('C1', `${name} acknowledged ${origin}:${seq} before its flush`);
    const holders = new Set([...this.#disks].flatMap(([one, holder]) => (one.mostFlushed(origin) > seq ? holder : [])));
    if (holders.size < heldBy)
      this.#fail('C1', `${name} counts ${heldBy} copies of ${origin}:${seq}, but only ${holders.size} were flushed`);
  }

  #checkDates({ name, node: { origin }, wallMs }: Watched, { segments }: Effect<'commit'>): void {
    const limitMs = Math.min((this.#latestWallMs.get(name) ?? 0) + maxForwardMs, wallMs() + maxAheadMs) + counterMs;
    for (const { segment } of segments) {
      if (segment.origin !== origin) continue;
      // A restored node copies its own earlier entries back, with the dates that they have.
      if (this.#disks.keys().some((disk) => disk.mostFlushed(origin) > segment.firstSeq)) continue;
      const excessMs = hlcMs(segmentFirstHlc(segment)) - limitMs;
      if (excessMs > 0) this.#fail('C11', `${name} dated ${origin}:${segment.firstSeq} ${excessMs} ms too late`);
    }
  }

  #fail(broken: Broken, found: string): void {
    this.#story.expect(false, guarantees[broken], found);
  }
}
