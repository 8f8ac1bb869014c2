import type { LogPosition } from '../../../cluster-node/src/log/log-position.ts';
import { isAllErased } from '../../../cluster-node/src/log/segment.ts';
import { blockEntries, blockStart } from '../../../cluster-node/src/store/archive-blocks.ts';
import { segmentAt } from '../../../cluster-node/src/store/stored-log.ts';
import { type Broken, SafetyViolation } from '../check/violation.ts';
import { trueWallMs } from '../node-clock.ts';
import type { ScriptedNode } from '../scripted/scripted-node.ts';
import { type Ledger, nameOf } from './ledger.ts';
import { storedForm, stores } from './stored-form.ts';
import type { BadMemberWorld } from './world.ts';
import { hasExpired, mustStay, replacementsOf, type WrittenMessage } from './written-message.ts';

/** Of several broken guarantees, the first in this list is reported: later ones often follow from it. */
const gravestFirst: readonly Broken[] = ['C18', 'C19', 'L8', 'L9', 'L1', 'L10'];

/** What is still wrong with a cluster at one moment after the mistakes. All its nodes must run. */
export class Verdict {
  readonly #world: BadMemberWorld;
  readonly #ledger: Ledger;
  readonly #wallMs: number;
  readonly #problems = new Map<Broken, string>();
  /** Nodes that rightly keep a message, because they have missed its end and no majority can confirm that. */
  readonly #undecided = new Set<ScriptedNode>();
  /** Whether nodes differ in some message for a reason that the guarantees allow. */
  #mayDiffer = false;

  constructor(world: BadMemberWorld) {
    const { ledger } = world;
    this.#world = world;
    this.#ledger = ledger;
    this.#wallMs = trueWallMs(world.time.nowMs);
    for (const message of ledger.messages) this.#checkGone(message);
    const kept = ledger.messages.filter((message) => mustStay(message, ledger.rules, this.#wallMs));
    for (const message of kept) this.#checkEverywhere(message);
    if (this.needsOperator) return;
    for (const message of kept) this.#checkArrived(message);
    if (!world.rootsAgree) this.#found('L1', 'the roots were not equal');
    this.#checkPruning();
    if (this.#problems.size === 0 && !this.#mayDiffer && !world.showSame) {
      this.#found('L8', 'nodes showed different messages or keys');
    }
  }

  /** Whether a node waits for an operator's decision, and may. Pruning and some logs stand still meanwhile. */
  get needsOperator(): boolean {
    return this.#undecided.size > 0;
  }

  /** Undefined if the cluster has healed. */
  violation(afterMs: number): SafetyViolation | undefined {
    const broken = gravestFirst.find((one) => this.#problems.has(one));
    return (
      broken && new SafetyViolation(broken, `${this.#problems.get(broken)} ${afterMs} ms after the faults had ended`)
    );
  }

  #found(broken: Broken, text: string): void {
    this.#problems.getOrInsert(broken, text);
  }

  #checkGone(message: WrittenMessage): void {
    const { rules } = this.#ledger;
    const { erasure } = message;
    const replacements = replacementsOf(message, rules, this.#wallMs);
    if (hasExpired(message, rules, this.#wallMs)) this.#requireGone(message, 'L9', []);
    else if (erasure !== undefined) this.#requireGone(message, 'C19', [erasure]);
    else if (replacements.length > 0) this.#requireGone(message, 'L9', replacements);
    // The request got no response or was lost with its disks, so some nodes may have carried it out and others not.
    else if (message.isAskedToErase) this.#mayDiffer = true;
  }

  /** `causes` are the entries from which a node learns that the message has to go. */
  #requireGone(message: WrittenMessage, broken: Broken, causes: readonly LogPosition[]): void {
    const { nodes, archive } = this.#world;
    const holders = nodes.filter((node) => stores(node, message));
    const hasMissed = (node: ScriptedNode): boolean =>
      causes.length > 0 &&
      !this.#ledger.historyOf(node).erased.has(message) &&
      causes.every((cause) => !stores(node, cause) && nodes.some((other) => isDropped(other, cause)));
    const isUndecided = (node: ScriptedNode): boolean => hasMissed(node) && asksForDecision(node);
    const [holder] = holders;
    if (holder === undefined) {
      if (archive.stored.holds(message.id)) this.#found(broken, `the archive had ${nameOf(message)}`);
    } else if (!this.#isMajority(nodes.length - holders.length) && holders.every(isUndecided)) {
      for (const node of holders) this.#undecided.add(node);
    } else {
      this.#found(broken, `${holder.name} had ${nameOf(message)}`);
    }
  }

  /** Checks the nodes whose logs reach as far as the message. */
  #checkEverywhere(message: WrittenMessage): void {
    const { nodes } = this.#world;
    const holders = nodes.filter((node) => this.#canRead(node, message));
    if (holders.length === 0 && message.securedMs === undefined) return;
    const pruned = nodes.filter((node) => storedForm(node, message) === 'pruned');
    for (const node of nodes) {
      const form = storedForm(node, message);
      if (holders.includes(node) || form === 'absent') continue;
      const text = `${node.name} had ${nameOf(message)} only as ${form}, and ${holders.length} nodes could read it,`;
      const isSound = this.#ledger.isSound(node);
      const hasJoinedLater = this.#ledger.historyOf(node).sinceMs > (message.securedMs ?? Number.POSITIVE_INFINITY);
      // In a pair, a node cannot take back what it has pruned, and must not if its peer may have missed the erasure.
      const isDisputed = this.#undecided.has(node) || holders.some(asksForDecision);
      const isAloneWithIt = nodes.length === 2 && (form === 'pruned' || isDisputed);
      if (isSound && hasJoinedLater) this.#found('C18', text);
      else if (this.#isMajority(pruned.length)) this.#mayDiffer = true;
      else if (isAloneWithIt) this.#allowInPair(holders);
      else this.#found('L8', text);
    }
  }

  #allowInPair(holders: readonly ScriptedNode[]): void {
    this.#mayDiffer = true;
    for (const holder of holders.filter(asksForDecision)) this.#undecided.add(holder);
  }

  #checkArrived(message: WrittenMessage): void {
    const lacking = this.#world.nodes.find((node) => storedForm(node, message) === 'absent');
    if (lacking === undefined || message.securedMs === undefined) return;
    this.#found('L8', `the log of ${lacking.name} ended before ${nameOf(message)}`);
  }

  #checkPruning(): void {
    const { nodes, settings } = this.#world;
    const expired = this.#ledger.messages.filter((message) => hasExpired(message, this.#ledger.rules, this.#wallMs));
    for (const node of nodes) {
      if (reportsComparison(node)) this.#found('L10', `${node.name} still had to compare its messages`);
      const left = settings.pruneAfterSeconds > 0 ? expired.find((one) => this.#isPrunable(node, one)) : undefined;
      if (left !== undefined) this.#found('L10', `${node.name} had not pruned ${nameOf(left)}`);
    }
  }

  #isPrunable(node: ScriptedNode, message: WrittenMessage): boolean {
    if (storedForm(node, message) !== 'erased') return false;
    const segment = segmentAt(node.data, message.origin, message.seq);
    if (segment === undefined || !isAllErased(segment)) return false;
    // The last segment of a block names its object in the archive, and stays as long as any other.
    return (
      this.#world.settings.archiveAfterSeconds === 0 || segment.head.size < blockStart(segment.firstSeq) + blockEntries
    );
  }

  #canRead({ node }: ScriptedNode, { id }: WrittenMessage): boolean {
    const found = node.views.message(id);
    return found !== undefined && (found.entry.body !== undefined || this.#world.archive.stored.holds(id));
  }

  #isMajority(count: number): boolean {
    return 2 * count > this.#world.nodes.length;
  }
}

/** Whether the node's status says that it may show erased messages, or lack retained ones that it could fetch. */
function reportsComparison({ node }: ScriptedNode): boolean {
  const { leftovers, holes } = node.comparison.report();
  return leftovers !== null || holes?.pruned === 0;
}

/** Whether the node's status says that no majority decides on some of its messages. */
function asksForDecision({ node }: ScriptedNode): boolean {
  return node.comparison.report().leftovers?.needsDecision === true;
}

function isDropped(node: ScriptedNode, place: LogPosition): boolean {
  const form = storedForm(node, place);
  return form === 'erased' || form === 'pruned';
}
