import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { groupHeader } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { trueWallMs } from '../../node-clock.ts';
import { maxAgeMs } from '../setting.ts';
import type { World } from '../world.ts';
import type { Written } from './excuses.ts';

/**
 * A message that a caller has tried to publish, with all copies that its retries have stored. Each author and
 * idempotency key gets a body of its own, so the body is its name.
 */
export interface Sent {
  readonly body: string;
  readonly topic: string;
  readonly key?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly startedMs: number;
  /** The ids of the copies that callers have seen. */
  readonly ids: Set<string>;
  /** The number of nodes for which its publish has waited. */
  acks?: number;
  /** Whether it was certainly not stored. */
  isRefused?: boolean;
  acknowledged?: Written & { readonly id: string; readonly token: string; readonly endedMs: number };
  isBeingErased?: boolean;
  /** `vectors` says what each node had when the erasure was confirmed. */
  erased?: Written & { readonly token: string; readonly vectors: readonly Vector[] };
}

/** What callers have written, and so what any reader must and may see. */
export class Ledger {
  readonly #sent = new Map<string, Sent>();
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  add(topic: string, key?: string): Sent {
    const [body, startedMs] = [`m${this.#sent.size}.`, this.#world.time.nowMs];
    const sent = { body, topic, startedMs, ids: new Set<string>(), ...(key && { key }) };
    this.#sent.set(sent.body, sent);
    return sent;
  }

  get topics(): Set<string> {
    return new Set(this.#sent.values().map(({ topic }) => topic));
  }

  of(body: string): Sent | undefined {
    return this.#sent.get(body);
  }

  in(topic: string): Sent[] {
    return [...this.#sent.values().filter((sent) => sent.topic === topic)];
  }

  /** Whether it was acknowledged, and no erasure, rule or fault may have removed it. */
  isKept(sent: Sent): boolean {
    const { setting, excuses, time } = this.#world;
    const { acknowledged, topic, startedMs } = sent;
    if (acknowledged === undefined || sent.isBeingErased === true || excuses.mayBeLost(acknowledged)) return false;
    if (!setting.hasRetention || /^(log|jobs)\//.test(topic)) return true;
    return time.nowMs - startedMs < maxAgeMs - excuses.clockErrorMs(startedMs);
  }

  /** Checks a message that any read, subscription or worker has got. */
  seen({ id, body, topic, key, hlc, headers }: Message, by: string): void {
    // The end of a key has no name.
    if (key !== null && body === '') return;
    const sent = this.of(body);
    const { story, excuses } = this.#world;
    // A redriven dead letter is another message with the same body.
    if (headers[groupHeader] === undefined) sent?.ids.add(id);
    const startedMs = sent?.startedMs ?? 0;
    // "A node whose clock is more than 30 s from those of most nodes refuses publishes."
    const isDated = hlcMs(BigInt(`0x${hlc}`)) >= trueWallMs(startedMs) - 1 - excuses.clockErrorMs(startedMs);
    story.expect(isDated, 'a message has the time of its publish', `${body} seems older`, body);
    story.expect(sent?.topic === topic, 'only what was published is read', `${by} got ${body} in ${topic}`, body);
    story.expect(sent?.isRefused !== true, 'a refused message is never stored', `${by} got ${body}`, body);
  }

  /** Checks all messages of a topic at one node, once the cluster has come to rest. */
  checkWhole(topic: string, messages: readonly Message[], node: string): void {
    const { story, excuses } = this.#world;
    const originals = messages.filter(({ headers }) => headers[groupHeader] === undefined);
    const byBody = Map.groupBy(originals, ({ body }) => body);
    const keys = new Set(messages.map(({ key }) => key));
    for (const message of messages) this.seen(message, node);
    for (const sent of this.in(topic)) {
      const { body, erased, acknowledged } = sent;
      const copies = byBody.get(body) ?? [];
      story.expect(
        copies.length > 0 || !this.isKept(sent),
        'nothing acknowledged is lost',
        `${node} lacks ${body}`,
        body,
      );
      story.expect(copies.length < 2, 'a message is stored once', `${node} has ${body} ${copies.length} times`, body);
      const mayLackKey = sent.key === undefined || acknowledged === undefined || excuses.mayBeLost(acknowledged);
      story.expect(mayLackKey || keys.has(sent.key), 'a key keeps a message', `${node} has none of ${sent.key}`, body);
      if (erased === undefined || excuses.mayBeLost(erased)) continue;
      // An erasure is remembered "until it is pruned". So a copy stays if no node but its origin had that copy, and the
      // origin has missed the erasure.
      const isLateCopy = (copy: Message): boolean =>
        copy.id !== acknowledged?.id &&
        erased.vectors.filter((vector) => (vector.get(copy.origin) ?? 0) > copy.seq).length <= 1 &&
        excuses.nodesThatMissed(copy, erased.token).some(({ origins }) => origins.has(copy.origin));
      story.expect(copies.every(isLateCopy), 'nothing erased returns', `${node} has ${body}`, body);
    }
  }
}
