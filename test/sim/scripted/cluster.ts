import { nodeHeadVerifier } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import type { ReplicaEffect } from '@grapevine/cluster-node/replication/core/events.ts';
import { everythingShown, requireProofs, requireSound } from '../check/stored-data.ts';
import { SafetyViolation } from '../check/violation.ts';
import type { Settings } from '../plan/plan.ts';
import type { Disturbance } from '../whole/machine/links.ts';
import { Surroundings } from '../whole/machine/surroundings.ts';
import { ScriptedNode } from './scripted-node.ts';

/** Real nodes without callers or faults of their own. A test or a plan says what happens to them, step by step. */
export class Cluster extends Surroundings {
  readonly settings: Settings;
  readonly nodes: readonly ScriptedNode[];
  /** Called before a node carries out an effect of its replica. */
  onEffect: (node: ScriptedNode, effect: ReplicaEffect) => void = () => {};

  constructor(settings: Settings) {
    super(settings.seed);
    this.settings = settings;
    this.nodes = Array.from({ length: settings.nodes }, (_, index) => new ScriptedNode(index, this));
  }

  /** Lets time pass until `work` has ended. Throws if a node has crashed, logged a bug or broken an invariant. */
  async until<Result>(work: Promise<Result>): Promise<Result> {
    const result = await this.time.until(work);
    const [broken] = this.story.broken;
    if (broken !== undefined) throw new SafetyViolation('crash', broken.found);
    return result;
  }

  run(forMs: number): Promise<void> {
    return this.until(this.time.sleep(forMs));
  }

  /** Drops the packets from some nodes to the others, those in the other direction, or both. Returns the remedy. */
  cutOff(side: readonly ScriptedNode[], direction: 'both' | 'in' | 'out' = 'both'): () => void {
    const isInside = (name: string): boolean => side.some((node) => node.name === name);
    const cut: Disturbance = (from, to) =>
      isInside(from) !== isInside(to) && direction !== (isInside(from) ? 'in' : 'out') ? Number.POSITIVE_INFINITY : 0;
    this.links.disturbances.add(cut);
    return () => void this.links.disturbances.delete(cut);
  }

  /** Whether all nodes have no writes left, and the same roots. */
  get rootsAgree(): boolean {
    const replicas = this.nodes.map(({ node }) => node.replica);
    return (
      replicas.every(({ idle }) => idle) && new Set(replicas.map(({ flushed }) => flushed.root().toHex())).size < 2
    );
  }

  /** Whether some node has fetched a message of which it had only the hash. */
  get hasFetched(): boolean {
    return this.story.tell(true).includes('fetching messages that this node lacks');
  }

  get showSame(): boolean {
    return new Set(this.nodes.map(({ name, node }) => everythingShown(name, node.views))).size === 1;
  }

  /** Throws unless `grapevine fsck` would find nothing, and every message has a proof. */
  checkDisks(): void {
    for (const { name, data, node } of this.nodes) {
      requireSound(name, data, nodeHeadVerifier);
      requireProofs(name, node);
    }
  }
}
