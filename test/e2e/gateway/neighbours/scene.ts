/** What the calls of a greedy caller refer to: its own topic, group, messages and jobs. */
import { randomUUID } from 'node:crypto';
import { Outcome } from '@grapevine/bff-service/generated/grapevine/v1/queues_pb.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { until } from '../../../fixtures/until.ts';
import type { Load } from './cases.ts';
import { stringsIn } from './json-strings.ts';
import type { Operation } from './operation.ts';
import type { Site } from './site.ts';

/** The scopes of greedy callers cover the topics and groups that begin with this. */
export const greedyPrefix = 'greedy/';

/** Arguments that name something that must exist. A list has the name of its items, with an `s`. */
const references = /^(topic|group|name|pattern|id|receipt|snapshot|since|node|a|b|origin|nonce)s?$/;

/** This many of the largest messages fit into one request. */
const largeMessagesPerCall = 5;
/** Messages of a long history. A node needs seconds to go through all of them. */
const historyLength = 50_000;
/** The keys of that history. The calls of a bulk load name each key, and some at the same time. */
const historyKeys = 10;
/** Refuses the bodies of a greedy caller, but only after it has tried the pattern at each of their digits. */
const costlySchema = { pattern: '[0-9]{1,64}@[0-9]{1,255}' };

interface Batch {
  readonly count?: number;
  readonly bodyBytes?: number;
  /** The number of different keys. By default, each message has its own. */
  readonly keys?: number;
}

export function isReference(name: string): boolean {
  return references.test(name);
}

export class Scene {
  /** The principal of the greedy caller, who is the author of the messages. */
  readonly subject = randomUUID();
  readonly #name = `${greedyPrefix}${this.subject.slice(0, 8)}`;
  readonly #known = new Map<string, readonly string[]>();
  #published = 0;
  /** Whether each call gets the name of a group that does not exist yet. */
  #hasNewGroups = false;
  /** In a history, the number of ids that calls have named. Each call names the next message. */
  #namedIds: number | undefined;

  /** A scene in which only the nodes exist. */
  constructor({ runningNodes, origin }: Site) {
    this.#known.set('node', runningNodes).set('a', runningNodes).set('b', runningNodes.toReversed());
    this.#known
      .set('origin', [origin])
      .set('nonce', ['f'.repeat(32)])
      .set('id', ['f'.repeat(64)]);
    this.#known.set('since', [encodeToken(new Map())]);
  }

  /** Prepares a full page of messages, and as much of a queue as the operation refers to. */
  static async prepare(site: Site, { entry, fields }: Operation): Promise<Scene> {
    const scene = new Scene(site);
    const takes = (pattern: RegExp): boolean => pattern.test(JSON.stringify(fields));
    const hasGroup = takes(/"name":"(group|name)"/);
    if (hasGroup) await site.prepare('REST', 'defineGroup', { group: scene.#name, keepResults: true });
    if (hasGroup || takes(/"name":"(topics?|pattern|id)"/)) await scene.#publish(site);
    if (takes(/"name":"since"/)) await scene.#catchUp(site);
    if (takes(/"name":"receipts?"/)) await scene.#lease(site);
    if (/deadLetter/i.test(entry)) await scene.#reject(site);
    if (takes(/"name":"pattern"/)) await site.prepare('REST', 'setSchema', { pattern: scene.#name, schema: {} });
    return scene;
  }

  /** Prepares the scene in which the calls of a load cost most. */
  static async prepareFor(site: Site, { operation, extreme, bulk }: Load): Promise<Scene> {
    if (bulk === 'export') return Scene.#prepareExport(site);
    if (bulk === 'walk') return Scene.#prepareHistory(site, operation);
    const scene = await Scene.prepare(site, operation);
    if (extreme === 'costliest bodies') {
      const definition = { pattern: scene.#name, schema: costlySchema, force: true };
      await site.prepare('REST', 'setSchema', { ...definition, ...site.everywhere });
    }
    return scene;
  }

  /** Prepares many versions of a few keys. `since` refers to the time before them, and each new group begins there. */
  static async #prepareHistory(site: Site, { entry }: Operation): Promise<Scene> {
    const scene = new Scene(site);
    scene.#hasNewGroups = /define/i.test(entry);
    scene.#namedIds = 0;
    while (scene.#published < historyLength) await scene.#publish(site, { keys: historyKeys });
    return scene;
  }

  /** Prepares a full page of the largest messages. `since` refers to the time before them. */
  static async #prepareExport(site: Site): Promise<Scene> {
    const scene = new Scene(site);
    for (let stored = 0; stored < limits.pageSize; stored += largeMessagesPerCall) {
      await scene.#publish(site, { count: largeMessagesPerCall, bodyBytes: limits.messageBodyBytes });
    }
    return scene;
  }

  /** Returns the value of an argument for which `isReference` holds, at a position of a list. */
  reference(name: string, index: number): string {
    if (this.#hasNewGroups && /^(group|name)$/.test(name)) return `${this.#name}/${randomUUID()}`;
    const known = this.#known.get(name.replace(/s$/, ''));
    const position = name === 'id' && this.#namedIds !== undefined ? this.#namedIds++ : index;
    if (known !== undefined) return String(known[position % known.length]);
    return index === 0 ? this.#name : `${this.#name}/${index}`;
  }

  async #publish(site: Site, { count = limits.pageSize, bodyBytes = 256, keys = Infinity }: Batch = {}): Promise<void> {
    const items = Array.from({ length: count }, () => ({
      topic: this.#name,
      key: `key-${this.#published++ % keys}`,
      body: '1'.repeat(bodyBytes),
      idempotencyKey: randomUUID(),
    }));
    const text = await site.prepare('REST', 'sendOutbox', { items, ...site.everywhere }, this.subject);
    this.#known.set('id', stringsIn(text, 'id'));
  }

  /** Lets `since` refer to the present, so that long polls wait. */
  async #catchUp(site: Site): Promise<void> {
    const page = await site.prepare('RPC', 'Messages/List', { topic: this.#name, limit: 1 });
    this.#known.set('since', stringsIn(page, 'consistencyToken'));
  }

  async #lease(site: Site): Promise<readonly string[]> {
    const lease = { group: this.#name, count: limits.leasedJobs, waitMs: limits.leaseWaitMs };
    const receipts = stringsIn(await site.prepare('RPC', 'Queues/Lease', lease), 'receipt');
    this.#known.set('receipt', receipts);
    return receipts;
  }

  /** Turns the jobs into dead letters, to which ids then refer. */
  async #reject(site: Site): Promise<void> {
    const group = this.#name;
    const settlements = (await this.#lease(site)).map((receipt) => ({ receipt, outcome: Outcome.REJECT }));
    await site.prepare('RPC', 'Queues/Settle', { group, settlements });
    const ids = await until('the dead letters are listed', async () => {
      const listed = stringsIn(await site.prepare('REST', 'listDeadLetters', { group, limit: limits.pageSize }), 'id');
      return listed.length === settlements.length && listed;
    });
    const summary = await site.prepare('GraphQL', 'deadLetterSummary', { group });
    this.#known.set('id', ids).set('snapshot', stringsIn(summary, 'snapshot'));
  }
}
