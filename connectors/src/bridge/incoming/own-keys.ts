import { hash } from 'node:crypto';
import type { Grapevine } from '@grapevine/client/connect.ts';
import type { IncomingConfig } from '@grapevine/shared/config/schema.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Progress } from './saved-position.ts';

interface KeyPorts {
  readonly grapevine: Pick<Grapevine, 'messages' | 'publishAll'>;
  readonly clock: Clock;
}

/** Time between two reads of the claims, in milliseconds. An earlier claim can arrive late from another node. */
const reviewMs = 10_000;

/**
 * Decides whether the idempotency keys of a route contain its name. Without the name, the keys have the format of
 * release 0.5.0, and are equal for all routes from one source to one topic. A route keeps the old keys if it can, to
 * recognize what that release has copied. The route claims the old keys in the cluster, and gives way to an earlier
 * claim of a route that makes other bodies.
 *
 * This class can go once every saved position has `keyRoute`. That needs a release that gives every route its own keys,
 * after which a route that reads its source again no longer recognizes its earlier copies.
 */
export class OwnKeys {
  readonly #name: string;
  readonly #config: IncomingConfig;
  readonly #ports: KeyPorts;
  #reviewed = { topic: '', untilMs: 0 };

  constructor(name: string, config: IncomingConfig, ports: KeyPorts) {
    this.#name = name;
    this.#config = config;
    this.#ports = ports;
  }

  /** Returns the progress with the keys to use from now on. `isNew`: whether the route has copied nothing yet. */
  async review(progress: Progress, isNew = false): Promise<Progress> {
    const topic = `bridge/${digestOf([progress.keyPlace, this.#config.topic])}.claims`;
    const nowMs = this.#ports.clock.monotonicMs();
    const isReviewed = topic === this.#reviewed.topic && nowMs < this.#reviewed.untilMs;
    if (progress.keyRoute !== undefined || isReviewed) return progress;
    const needsOwn = (isNew && this.#config.jsonata?.body !== undefined) || (await this.#hasRival(topic));
    if (needsOwn) return { ...progress, keyRoute: this.#name };
    this.#reviewed = { topic, untilMs: nowMs + reviewMs };
    return progress;
  }

  async #hasRival(topic: string, hasClaimed = false): Promise<boolean> {
    const { grapevine } = this.#ports;
    const own = { topic, key: this.#name, body: `bodies ${digestOf([this.#config.jsonata?.body])}` };
    const { messages } = await grapevine.messages(topic, { first: limits.pageSize, newestPerKey: true });
    // The earliest claim wins. If this route has claimed the keys for other bodies, its expression has changed since,
    // and that claim no longer counts.
    const first = messages.find(({ key, body }) => key !== own.key || body === own.body);
    if (first !== undefined && first.body !== own.body) return true;
    if (hasClaimed || messages.some(({ key, body }) => key === own.key && body === own.body)) return false;
    const [claim] = await grapevine.publishAll([own]);
    if (claim?.error !== undefined) throw claim.error;
    // Another route may have claimed the keys at the same moment.
    return this.#hasRival(topic, true);
  }
}

function digestOf(parts: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(parts)).slice(0, 32);
}
