import { segmentFirstHlc } from '@grapevine/cluster-node/log/segment.ts';
import type { NodeMessage } from '@grapevine/cluster-node/network/wire/messages.ts';
import type { ReplicaEffect } from '@grapevine/cluster-node/replication/core/events.ts';
import type { LogStore } from '@grapevine/cluster-node/store/log-store.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hlcMs, maxAheadMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import type { SimNode } from '../sim-node.ts';
import { DiskTruth } from './disk-truth.ts';
import type { SituationCounts } from './situations.ts';
import { SafetyViolation } from './violation.ts';

/** Milliseconds that a hybrid clock's counter may run ahead: it has 65,536 values in each. */
export const counterMs = 10;

/**
 * Each name has one process, and all use the same protocol versions. A late or replayed plain datagram of a process
 * that lost its data can look like a rival, though.
 */
const impossible: readonly string[] = ['superseded', 'incompatible'];

/** An entry that some node acknowledged. */
interface Acknowledged {
  readonly origin: string;
  readonly seq: number;
  readonly id: string;
  readonly heldBy: number;
}

/** Returns how many entries of each log the sender of `message` claims to have. */
export function advertisedSizes(message: NodeMessage, closedLogs: LogStore['closedLogs']): ReadonlyMap<string, number> {
  if (message.type === 'members-request' || message.type === 'members-response') return new Map();
  const sizes = 'heads' in message ? message.heads : message.vector;
  return closedLogs.expand(new Map(sizes.map(({ origin, size }) => [origin, size])));
}

/** Checks every effect of every node against the true content of all disks. */
export class Checker {
  readonly truth: DiskTruth;
  readonly #nodes: readonly SimNode[];
  readonly #situations: SituationCounts;
  /** Whether some node has altered segments that it forwarded. */
  #isAltering = false;
  /** `origin:seq` → id, as the origin itself committed it. */
  readonly #written = new Map<string, string>();
  /** The latest time that each origin's own clock has shown, in milliseconds. */
  readonly #latestWallMs = new Map<string, number>();
  #acknowledged: Acknowledged[] = [];
  #count = 0;
  /** For origins that lost entries with failed disks: how many entries were left then. */
  readonly #shortened = new Map<string, number>();

  constructor(nodes: readonly SimNode[], situations: SituationCounts) {
    this.#nodes = nodes;
    this.#situations = situations;
    this.truth = new DiskTruth(nodes);
  }

  /** Acknowledged messages. */
  get acknowledged(): number {
    return this.#count;
  }

  /**
   * Entries of `origin` that were on some disk at any time. Entries after them were lost with the disks that held them.
   */
  sizeLeft(origin: string): number {
    return this.#shortened.get(origin) ?? Number.POSITIVE_INFINITY;
  }

  /** Whether no disk has the record of a closing any more. `closing` and `size` are its entry in a vector. */
  hasLost(closing: string, size: number): boolean {
    return this.#shortened.entries().some(([origin, left]) => left < size && closing.endsWith(origin.slice(0, 20)));
  }

  /**
   * Allows nodes to refuse segments from now on, because some node alters what it forwards. The node that gets the
   * blame may be honest, since the fragments of a segment can come from several senders.
   */
  expectAltered(): void {
    this.#isAltering = true;
  }

  /** Checks one effect before it is carried out. */
  observe(node: SimNode, effect: ReplicaEffect): void {
    this.#noteClock(node);
    if (effect.type === 'send') this.#checkAdvertised(node, effect.message);
    else if (effect.type === 'commit') this.#checkCommitted(node, effect.segments);
    else if (effect.type === 'settled') this.#checkSettled(node, effect);
    else if (effect.type === 'refused-segment') {
      if (!this.#isAltering) {
        throw new SafetyViolation('C6', `${node.name} refused a segment: ${effect.reason}`);
      }
      this.#situations.reached('altered segment refused');
    } else if (effect.type === 'notice' && impossible.includes(effect.notice.kind)) {
      throw new SafetyViolation('L2', `${node.name} reported: ${JSON.stringify(effect.notice)}`);
    }
  }

  /**
   * The disk of `node` was wiped or restored. Entries that are on no disk any more are lost, and must have been on few.
   */
  diskFailed(node: SimNode): void {
    const before = this.truth.mostHeldOf(node);
    this.truth.failed(node);
    for (const [origin, size] of before) {
      const left = this.truth.mostHeld(origin);
      if (left < size) this.#shortened.set(origin, Math.min(left, this.#shortened.get(origin) ?? left));
    }
    this.#acknowledged = this.#acknowledged.filter(({ origin, seq, heldBy }) => {
      if (this.truth.mostHeld(origin) > seq) return true;
      const failed = this.truth.failedWith(origin, seq + 1);
      if (failed < heldBy) {
        throw new SafetyViolation(
          'C1',
          `${origin}:${seq} was lost with ${failed} disks, but acknowledged as on ${heldBy}`,
        );
      }
      this.#situations.reached('acknowledged message lost with its disks');
      return false;
    });
  }

  /** Throws unless `heldBy` nodes hold the first `size` entries of `origin`, or did before their disks failed. */
  requireHeld(origin: string, size: number, heldBy: number): void {
    const holders = this.truth.everHeldBy(origin, size);
    if (heldBy <= holders) return;
    throw new SafetyViolation(
      'C1',
      `${origin}:${size - 1} was acknowledged as on ${heldBy} nodes, but is on ${holders}`,
    );
  }

  /** Equal roots must always mean equal logs. */
  compareRoots(): void {
    const seen = new Map<string, string>();
    for (const { name, replica } of this.#nodes) {
      if (replica === undefined) continue;
      const root = toHex(replica.flushed.root());
      const vector = [...replica.flushed.vector].sort().join();
      if ((seen.get(root) ?? vector) !== vector) {
        throw new SafetyViolation('C4', `${name} and another have equal roots over different logs`);
      }
      seen.set(root, vector);
    }
  }

  /** Whether every node runs, has no writes left, and has the same roots. */
  rootsAgree(): boolean {
    if (this.#nodes.some(({ replica }) => replica?.idle !== true)) return false;
    const roots = new Set(this.#nodes.map(({ replica }) => replica && toHex(replica.flushed.root())));
    return roots.size === 1;
  }

  /** Whether every node considers every other alive, under its present origin. */
  membersAgree(): boolean {
    return this.#nodes.every(({ replica }) => {
      const members = new Map(replica?.members().map((member) => [member.name, member]));
      return this.#nodes.every(({ name, signer }) => {
        const member = members.get(name);
        return member?.state === 'alive' && member.origin === signer.origin;
      });
    });
  }

  /** Throws when `ids`, by origin, lack an acknowledged message that was not lost with its disks. */
  requireAcknowledged(node: SimNode, ids: ReadonlyMap<string, readonly string[]>): void {
    for (const { origin, seq, id } of this.#acknowledged) {
      if (ids.get(origin)?.[seq] !== id) throw new SafetyViolation('C5', `${node.name} lacks ${origin}:${seq}`);
    }
  }

  #checkAdvertised(node: SimNode, message: NodeMessage): void {
    for (const [origin, size] of advertisedSizes(message, node.disk.log.closedLogs)) {
      const held = this.truth.held(node, origin);
      if (size > held) {
        throw new SafetyViolation('C3', `${node.name} advertised ${size} entries of ${origin}, holds ${held}`);
      }
    }
  }

  #checkCommitted(node: SimNode, segments: Extract<ReplicaEffect, { type: 'commit' }>['segments']): void {
    for (const { segment, leafHashes } of segments) {
      const isOwn = segment.origin === node.signer.origin;
      const mostHeld = this.truth.mostHeld(segment.origin);
      if (isOwn && mostHeld >= segment.head.size) this.#situations.reached('own entries came back');
      segment.records.forEach((_, i) => {
        const seq = segment.firstSeq + i;
        const place = `${segment.origin}:${seq}`;
        const id = toHex(leafHashes.subarray(i * 32, i * 32 + 32));
        // After a crash, an origin may reuse a sequence number, but only if the earlier entry is on no disk.
        if (isOwn && mostHeld <= seq) {
          this.#written.set(place, id);
          this.#requireDate(node, segmentFirstHlc(segment) + BigInt(i), place);
        }
        if (this.#written.get(place) !== id) {
          throw new SafetyViolation('C2', `${node.name} committed a foreign ${place}`);
        }
      });
    }
  }

  #noteClock({ signer, clock }: SimNode): void {
    const before = this.#latestWallMs.get(signer.origin) ?? 0;
    this.#latestWallMs.set(signer.origin, Math.max(before, clock.wallMs()));
  }

  /** Peers may move a clock forward by a bounded time; the counter may add a few milliseconds. */
  #requireDate({ name, signer, clock }: SimNode, hlc: bigint, place: string): void {
    const latestMs = (this.#latestWallMs.get(signer.origin) ?? 0) + maxForwardMs + counterMs;
    if (hlcMs(hlc) > latestMs) {
      throw new SafetyViolation('C11', `${name} dated ${place} ${hlcMs(hlc) - latestMs} ms too late`);
    }
    const aheadMs = hlcMs(hlc) - clock.wallMs();
    // Nodes ignore a clock that shows a time before 2023: it counts as not set.
    if (aheadMs > maxAheadMs + counterMs && clock.wallMs() >= Date.UTC(2023, 0)) {
      throw new SafetyViolation('C11', `${name} dated ${place} ${aheadMs} ms ahead of its own clock`);
    }
  }

  #checkSettled(node: SimNode, effect: Extract<ReplicaEffect, { type: 'settled' }>): void {
    const { origin } = node.signer;
    const size = (effect.placements.at(-1)?.seq ?? -1) + 1;
    if (this.truth.held(node, origin) < size) {
      throw new SafetyViolation('C1', `${node.name} acknowledged before the flush`);
    }
    const { heldBy } = effect;
    this.requireHeld(origin, size, heldBy);
    for (const { id, seq } of effect.placements) this.#acknowledged.push({ origin, seq, id, heldBy });
    this.#count += effect.placements.length;
  }
}
