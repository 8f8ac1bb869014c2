import assert from 'node:assert/strict';
import { decodeSegment, isAllErased, isPrunedRange, type Segment } from '@grapevine/cluster-node/log/segment.ts';
import type { PublishOutcome } from '@grapevine/cluster-node/publishing/publisher.ts';
import { SafetyViolation } from '../check/violation.ts';
import { type Settings, usualSettings } from '../plan/plan.ts';
import { topicsByRule as topics } from '../retention.ts';
import { Cluster } from './cluster.ts';
import type { ScriptedNode } from './scripted-node.ts';

/** Long enough for a key to end, for its end to be erased and pruned, and for a node to reconcile, in milliseconds. */
const settleMs = 20_000;
/** Time for the other nodes to copy an entry, in milliseconds. */
const spreadMs = 50;

/** Three real nodes that prune, and the steps of which tests are made. */
export class Scenario extends Cluster {
  static async start(settings: Partial<Settings> = {}): Promise<Scenario> {
    const rules = { eraseAfterSeconds: 1, pruneAfterSeconds: 2 };
    const scenario = new Scenario({ ...usualSettings, seed: 1, nodes: 3, deadAfterMs: 2_000, ...rules, ...settings });
    for (const node of scenario.nodes) node.start();
    await scenario.run(3_000);
    return scenario;
  }

  override run(forMs = settleMs): Promise<void> {
    return super.run(forMs);
  }

  /** Publishes `count` equal messages in one segment, and returns the id of the first. */
  publish({ node }: ScriptedNode, topic: string, body = 'text', key?: string, count = 1): Promise<string> {
    const message = { topic, body, contentType: 'text/plain', headers: {}, ...(key === undefined ? {} : { key }) };
    return this.#idOf(node.publish('ada', { messages: Array(count).fill(message), acks: 1, timeoutMs: 0 }));
  }

  async publishExpiring(node: ScriptedNode, count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.publish(node, topics.expiring);
  }

  erase({ node }: ScriptedNode, id: string): Promise<string> {
    return this.#idOf(node.erase('operator', [id], { acks: 1, timeoutMs: 0 }));
  }

  /** Kills a node, changes its data directory or its settings, and starts it again. */
  async restart(node: ScriptedNode, change: () => void = () => {}): Promise<void> {
    node.kill();
    change();
    node.start();
    while (node.running === undefined) await this.run(1);
  }

  /** Waits until the other nodes consider a stopped one dead, and makes them forget it. */
  async forget({ name }: ScriptedNode): Promise<void> {
    await this.run(10_000);
    await this.until(Promise.all(this.nodes.map(({ running }) => running?.node.forget(name))));
  }

  /** Waits until the node's own log has this shape. Throws after two minutes. */
  async untilShape(node: ScriptedNode, shape: string): Promise<void> {
    for (let seconds = 0; seconds < 120 && shapeOf(node, node.origin) !== shape; seconds++) await this.run(1_000);
    assert.equal(shapeOf(node, node.origin), shape);
  }

  /** Throws unless all nodes have equal roots, sound data with proofs, the same messages, and nothing left to prune. */
  requireSteady(): void {
    if (!this.rootsAgree) throw new SafetyViolation('L1', 'the roots differ');
    this.checkDisks();
    if (!this.showSame) throw new SafetyViolation('C9', 'nodes show different messages');
    if (!this.nodes.every(isAllPruned)) throw new SafetyViolation('L7', 'erased entries are left');
  }

  async #idOf(written: Promise<PublishOutcome>): Promise<string> {
    const [{ results }] = await this.until(Promise.all([written, this.time.sleep(spreadMs)]));
    if (results[0] === undefined) throw new Error('The node has not written the entry.');
    return results[0].id;
  }
}

/** A log on a node's disk, such as `pruned range 3, message, erased`. */
export function shapeOf(node: ScriptedNode, origin: string): string {
  const describe = (segment: Segment): string => {
    if (isPrunedRange(segment)) return `pruned range ${segment.head.size - segment.firstSeq}`;
    return isAllErased(segment) ? 'erased' : 'message';
  };
  return node.segments(origin).map(decodeSegment).map(describe).join(', ');
}

export function shows({ node }: ScriptedNode, id: string): boolean {
  return node.views.message(id) !== undefined;
}

/**
 * Whether nothing is left to prune: no segment without a message, no two pruned ranges in a row, no record of an
 * erasure.
 */
function isAllPruned(host: ScriptedNode): boolean {
  const { comparison, log } = host.node;
  const shapes = log.heads().map(({ origin }) => shapeOf(host, origin));
  return (
    comparison.isReconciled &&
    host.erasures.size === 0 &&
    !shapes.some((one) => /erased|pruned range \d+, pruned range/.test(one))
  );
}
