import { isPrunedRange } from '@grapevine/cluster-node/log/segment.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { decodeEntry } from '@grapevine/shared/log/entry.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { RetentionRules } from '../../../cluster-node/src/retention/rules.ts';
import { seqKey } from '../../../cluster-node/src/store/keys.ts';
import type { CheckedSegment } from '../../../cluster-node/src/store/log-store.ts';
import { SafetyViolation } from '../check/violation.ts';
import { trueWallMs } from '../node-clock.ts';
import { rulesOf } from '../retention.ts';
import type { ScriptedNode } from '../scripted/scripted-node.ts';
import { Rest } from './rest.ts';
import { storedForm, stores } from './stored-form.ts';
import type { BadMemberWorld } from './world.ts';
import { mustStay, type WrittenMessage } from './written-message.ts';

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
  readonly #world: BadMemberWorld;
  readonly #disks = new Map<ScriptedNode, DiskHistory>();

  constructor(world: BadMemberWorld) {
    this.#world = world;
    this.rules = rulesOf(world.settings);
    const repeat = (): void => {
      if (!world.isFrozen) this.look();
      world.time.after(lookEveryMs, repeat);
    };
    world.time.after(lookEveryMs, repeat);
  }

  isSound({ index }: ScriptedNode): boolean {
    return index !== this.#world.settings.badMember;
  }

  historyOf(node: ScriptedNode): DiskHistory {
    return this.#disks.getOrInsertComputed(node, () => newHistory(0));
  }

  /** Learns the messages that a node writes to its own log, also those whose publishers never get a response. */
  committed(node: ScriptedNode, segments: readonly CheckedSegment[]): void {
    for (const { segment, leafHashes } of segments) {
      if (isPrunedRange(segment)) this.#world.situations.reached('pruned range taken');
      if (segment.origin !== node.origin) continue;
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
    const { nodes, links, situations } = this.#world;
    this.rest.note(this.#world.time.nowMs, links.disturbances.size === 0 && nodes.every(({ running }) => running));
    const wallMs = trueWallMs(this.#world.time.nowMs);
    const kept = this.messages.filter((message) => mustStay(message, this.rules, wallMs));
    const erased = this.messages.filter(({ isAskedToErase }) => isAskedToErase);
    for (const node of nodes.filter(({ running }) => running)) {
      const { pruning, replica } = node.node;
      if (pruning.report()?.prunedEntries) situations.reached('entries pruned');
      if (replica.overtaken.size > 0) situations.reached('log ended inside a pruned range');
      for (const message of kept) this.#requireKept(node, message);
      for (const message of erased) this.#requireErased(node, message);
    }
  }

  /** The disk of `node` was emptied or restored. Gives up what no other node could have taken from it. */
  diskChanged(node: ScriptedNode): void {
    const { nodes, situations } = this.#world;
    const others = nodes.filter((other) => other !== node);
    const sound = others.filter((other) => this.isSound(other));
    for (const message of this.messages) {
      const couldBeCopied = sound.length > 0 && (message.securedMs ?? Number.POSITIVE_INFINITY) <= this.rest.beganMs;
      const isElsewhere = sound.some((other) => this.historyOf(other).shown.has(message));
      if (!couldBeCopied && !isElsewhere) message.securedMs = undefined;
      const { erasure } = message;
      if (erasure === undefined) continue;
      const knows = (one: ScriptedNode): boolean =>
        storedForm(one, erasure) === 'entry' || (storedForm(one, erasure) !== 'absent' && !stores(one, message));
      if (!nodes.some(knows)) message.erasure = undefined;
      else if (stores(node, message)) situations.reached('erased message restored');
    }
    this.#disks.set(node, newHistory(this.#world.time.nowMs));
    this.rest.diskChanged(this.#world.time.nowMs);
  }

  #add(writer: ScriptedNode, id: string, segmentKey: Uint8Array, bytes: Uint8Array): void {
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

  #requireErased(node: ScriptedNode, message: WrittenMessage): void {
    const { erased } = this.historyOf(node);
    if (node.erasures.has(message.id)) erased.add(message);
    if (!erased.has(message) || node.node.views.message(message.id) === undefined) return;
    throw new SafetyViolation('C19', `${node.name} shows ${nameOf(message)} again after ${this.#world.time.nowMs} ms`);
  }

  #requireKept(node: ScriptedNode, message: WrittenMessage): void {
    const { archive, situations } = this.#world;
    const nowMs = this.#world.time.nowMs;
    const { shown } = this.historyOf(node);
    const sighting = sight(node, message, shown.get(message));
    const isArchived = sighting?.isArchived === true;
    if (isArchived && !message.wasArchived) situations.reached('body only in the archive');
    message.wasArchived ||= isArchived;
    if (sighting !== undefined && (!isArchived || archive.stored.holds(message.id))) {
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
function sight(
  { data, node }: ScriptedNode,
  message: WrittenMessage,
  last: Sighting | undefined,
): Sighting | undefined {
  const segment = data.get('segments', message.segmentKey);
  if (segment === undefined) return undefined;
  if (last?.segment === segment) return last;
  const found = node.views.message(message.id);
  return found && { segment, isArchived: found.entry.body === undefined };
}

/** Names a message in the text of a violation. */
export function nameOf({ origin, seq, topic }: WrittenMessage): string {
  return `${origin.slice(0, 8)}:${seq} of ${topic}`;
}

function newHistory(sinceMs: number): DiskHistory {
  return { sinceMs, shown: new Map(), erased: new Set() };
}
