import { RateLimiterMemory } from 'rate-limiter-flexible';
import { z } from 'zod';
import type { PresenceConfig } from '../config/presence-schema.ts';
import { isDeeperThan } from '../contracts/json-depth.ts';
import { requireTopicName } from '../contracts/topic-name.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import type { Identity } from '../identity/identity.ts';
import { topicAccess } from '../identity/topic-access.ts';

/** Levels of arrays and objects in a body or state. Decoders of protobuf take about 100 levels, and need two or three for each of these. */
const maxDepth = 16;

/** Tells the connections or devices of one principal apart. */
export const sessionSchema = z.string().regex(/^[\w-]{1,64}$/, 'expected 1 to 64 of A-Z a-z 0-9 _ -');

/** Throws `INVALID_TOPIC`, or `FORBIDDEN` unless the caller has `scope` for the topic. */
export function requireTopic(identity: Identity, scope: 'messages:read' | 'messages:write', topic: string): void {
  if (topicAccess(identity, scope).allows(requireTopicName(topic))) return;
  throw new GrapevineError('FORBIDDEN', `This requires the scope ${scope} for the topic ${topic}.`);
}

/** Returns the JSON of a body or state. Throws `INVALID_ARGUMENT` and `PAYLOAD_TOO_LARGE`. */
export function jsonWithin(maxBytes: number, value: unknown, name: string): string {
  if (isDeeperThan(maxDepth, value)) {
    throw new GrapevineError('INVALID_ARGUMENT', `${name}: expected at most ${maxDepth} levels of arrays and objects.`);
  }
  const text = JSON.stringify(value ?? null);
  const bytes = Buffer.byteLength(text);
  if (bytes <= maxBytes) return text;
  throw new GrapevineError('PAYLOAD_TOO_LARGE', `${name}: expected at most ${maxBytes} bytes of JSON, found ${bytes}.`);
}

/** Limits what each principal, and all together, may send and hold at this BFF. */
export class Quotas {
  readonly #config: PresenceConfig;
  readonly #rates: RateLimiterMemory;
  /** By principal. */
  readonly #members = new Map<string, number>();
  #allMembers = 0;

  constructor(config: PresenceConfig) {
    this.#config = config;
    this.#rates = new RateLimiterMemory({ points: config.maxPerSecond, duration: 1 });
  }

  get members(): number {
    return this.#allMembers;
  }

  /** Counts a signal or a change of presence. Throws `RATE_LIMITED`. */
  async countCall(principal: string): Promise<void> {
    await this.#rates.consume(principal).catch(() => {
      const message = `Expected at most ${this.#config.maxPerSecond} signals and changes of presence a second from one principal.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 1 });
    });
  }

  /** Counts a member until `removeMember` is called. Throws `RATE_LIMITED` and `OVERLOADED`. */
  addMember(principal: string): void {
    const { maxMembers, maxMembersPerPrincipal } = this.#config;
    const held = this.#members.get(principal) ?? 0;
    if (held >= maxMembersPerPrincipal) {
      const message = `Expected a principal to be present at most ${maxMembersPerPrincipal} times; leave a topic first.`;
      throw new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 5 });
    }
    if (this.#allMembers >= maxMembers) throw atLimit(`has ${maxMembers} members`);
    this.#members.set(principal, held + 1);
    this.#allMembers++;
  }

  removeMember(principal: string): void {
    const held = this.#members.get(principal) ?? 0;
    if (held > 1) this.#members.set(principal, held - 1);
    else this.#members.delete(principal);
    this.#allMembers--;
  }

  /** Throws `OVERLOADED` unless this BFF may watch more than `watched` topics. */
  requireRoomForTopic(watched: number): void {
    if (watched >= this.#config.maxTopics) throw atLimit(`watches ${this.#config.maxTopics} topics`);
  }
}

function atLimit(what: string): GrapevineError {
  return new GrapevineError('OVERLOADED', `This server already ${what}, which is the limit.`, { retryAfterSeconds: 5 });
}
