import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { decodeEntry } from '@grapevine/shared/log/entry.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { RetentionRules } from '../../../cluster-node/src/storage/lifecycle/retention/rules.ts';
import { seqKey } from '../../../cluster-node/src/storage/store/keys.ts';
import type { CheckedSegment } from '../../../cluster-node/src/storage/store/log-store.ts';
import type { SituationCounts } from '../check/situations.ts';
import { SafetyViolation } from '../check/violation.ts';
import type { Network } from '../network.ts';
import { trueWallMs } from '../node-clock.ts';
import type { Settings } from '../plan/plan.ts';
import { rulesOf } from '../retention.ts';
import type { SharedArchive } from '../shared-archive.ts';
import type { SimNode } from '../sim-node.ts';
import { Rest } from './rest.ts';
import { storedForm, stores } from './stored-form.ts';
import { mustStay, type WrittenMessage } from './written-message.ts';

/** What the ledger needs of the simulated world. */
export interface LedgerEnvironment {
  readonly settings: Settings;
  readonly nodes: readonly SimNode[];
  readonly network: Network;
  readonly archive: SharedArchive | undefined;
  readonly situations: SituationCounts;
  nowMs(): number;
  schedule(delayMs: number, run: () => void): void;
}

/** A message that a node has shown. */
interface Sighting {
  /** The stored bytes of its segment. */
  readonly segment: Uint8Array;
  readonly isArchived: boolean;
}

/** What the present disk of a node has been through. */
interface DiskHistory {
  readonly sinceMs: number;
  /** The messages that the node has shown, and how it did so last. */
  readonly shown: Map<WrittenMessage, Sighting>;
  /** Messages whose requested erasure has reached it. */
  readonly erased: Set<WrittenMessage>;
}

/** Time between two looks at all nodes, in milliseconds. Retention runs as often. */
const lookEveryMs = 1_000;
/** Of a segment with more messages than this, only the first and the last are followed. The others fill a block. */
const maxFollowed = 8;
const hashBytes = 32;

/** Follows the messages of a run with a bad member, and checks during the run that none is lost and none returns. */
export class Ledger {
  readonly messages: WrittenMessage[] = [];
  readonly rest = new Rest();
  /** The correct rules. */
  readonly rules: RetentionRules;
  readonly #world: LedgerEnvironment;
  readonly #disks = new Map<SimNode, DiskHistory>();

  constructor(world: LedgerEnvironment) {
    this.#world = world;
    this.rules = rulesOf(world.settings);
    const repeat = (): void => {
      this.look();
      world.schedule(lookEveryMs, repeat);
    };
    world.schedule(lookEveryMs, repeat);
  }

  isSound({ index }: SimNode): boolean {
    return index !== this.#world.settings.badMember;
  }

  historyOf(node: SimNode): DiskHistory {
    return this.#disks.getOrInsertComputed(node, () => newHistory(0));
  }

  /** Learns the messages that a node writes to its own log, also those whose publishers never get a response. */
  committed(node: SimNode, segments: readonly CheckedSegment[]): void {
    for (const { segment, leafHashes } of segments) {
      if (segment.origin !== node.signer.origin) continue;
      const { length } = segment.records;
      for (const [i, record] of segment.records.entries()) {
        if (record.kind !== 'entry' || (length > maxFollowed && i > 0 && i < length - 1)) continue;
        const id = toHex(leafHashes.subarray(i * hashBytes, (i + 1) * hashBytes));
        this.#add(node, id, seqKey(segment.origin, segment.firstSeq), record.bytes);
      }
    }
  }

  /** Checks what every running node shows now. */
  look(): void {
    const { nodes, network } = this.#world;
    this.rest.note(this.#world.nowMs(), !network.partitioned && nodes.every(({ running }) => running));
    const wallMs = trueWallMs(this.#world.nowMs());
    const kept = this.messages.filter((message) => mustStay(message, this.rules, wallMs));
    const erased = this.messages.filter(({ isAskedToErase }) => isAskedToErase);
    for (const node of nodes.filter(({ running }) => running)) {
      for (const message of kept) this.#requireKept(node, message);
      for (const message of erased) this.#requireErased(node, message);
    }
  }

  /** The disk of `node` was emptied or restored. Gives up what no other node could have taken from it. */
  diskChanged(node: SimNode): void {
    const { nodes, situations } = this.#world;
    const others = nodes.filter((other) => other !== node);
    const sound = others.filter((other) => this.isSound(other));
    for (const message of this.messages) {
      const couldBeCopied = sound.length > 0 && (message.securedMs ?? Number.POSITIVE_INFINITY) <= this.rest.beganMs;
      const isElsewhere = sound.some((other) => this.historyOf(other).shown.has(message));
      if (!couldBeCopied && !isElsewhere) message.securedMs = undefined;
      const { erasure } = message;
      if (erasure === undefined) continue;
      const knows = (one: SimNode): boolean =>
        storedForm(one, erasure) === 'entry' || (storedForm(one, erasure) !== 'absent' && !stores(one, message));
      if (!nodes.some(knows)) message.erasure = undefined;
      else if (stores(node, message)) situations.reached('erased message restored');
    }
    this.#disks.set(node, newHistory(this.#world.nowMs()));
    this.rest.diskChanged(this.#world.nowMs());
  }

  #add(writer: SimNode, id: string, segmentKey: Uint8Array, bytes: Uint8Array): void {
    const { origin, seq, topic, key, hlc, body } = decodeEntry(bytes);
    if (isInternalTopic(topic) || this.messages.some((known) => known.id === id)) return;
    const message: WrittenMessage = {
      ...{ id, segmentKey, origin, seq, topic, key, hlc, isEmpty: body.length === 0 },
      hasNewer: false,
      replacements: [],
      securedMs: undefined,
      wasArchived: false,
      isAskedToErase: false,
      erasure: undefined,
    };
    for (const other of this.messages) {
      if (key === undefined || other.key !== key || other.topic !== topic) continue;
      message.hasNewer ||= other.hlc >= hlc;
      other.hasNewer ||= hlc >= other.hlc;
      if (hlc <= other.hlc || !stores(writer, other)) continue;
      other.replacements.push(message);
      if (message.isEmpty && this.rules.of(topic)?.keep !== undefined) this.#world.situations.reached('key ended');
    }
    this.messages.push(message);
  }

  #requireErased(node: SimNode, message: WrittenMessage): void {
    const { erased } = this.historyOf(node);
    if (node.disk.store?.erasures.has(message.id) === true) erased.add(message);
    if (!erased.has(message) || node.disk.views?.message(message.id) === undefined) return;
    throw new SafetyViolation('C19', `${node.name} shows ${nameOf(message)} again after ${this.#world.nowMs()} ms`);
  }

  #requireKept(node: SimNode, message: WrittenMessage): void {
    const { archive, situations } = this.#world;
    const nowMs = this.#world.nowMs();
    const { shown } = this.historyOf(node);
    const sighting = sight(node, message, shown.get(message));
    const isArchived = sighting?.isArchived === true;
    if (isArchived && !message.wasArchived) situations.reached('body only in the archive');
    message.wasArchived ||= isArchived;
    if (sighting !== undefined && (!isArchived || archive?.holds(message.id) === true)) {
      shown.set(message, sighting);
      if (this.isSound(node)) message.securedMs ??= nowMs;
    } else if (!this.isSound(node)) {
      if (shown.delete(message)) situations.reached('erased too early');
    } else if (isArchived) {
      throw new SafetyViolation('C17', `${node.name} cannot read the body of ${nameOf(message)} after ${nowMs} ms`);
    } else if (shown.has(message)) {
      throw new SafetyViolation('C16', `${node.name} has lost ${nameOf(message)} after ${nowMs} ms`);
    }
  }
}

/** Reads a message again only if its segment was rewritten: reading all at each look takes a fifth of a run's time. */
function sight({ disk }: SimNode, message: WrittenMessage, last: Sighting | undefined): Sighting | undefined {
  const segment = disk.data?.get('segments', message.segmentKey);
  if (segment === undefined) return undefined;
  if (last?.segment === segment) return last;
  const found = disk.views?.message(message.id);
  return found && { segment, isArchived: found.entry.body === undefined };
}

/** Names a message in the text of a violation. */
export function nameOf({ origin, seq, topic }: WrittenMessage): string {
  return `${origin.slice(0, 8)}:${seq} of ${topic}`;
}

function newHistory(sinceMs: number): DiskHistory {
  return { sinceMs, shown: new Map(), erased: new Set() };
}
