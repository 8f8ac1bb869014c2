import type { TopicState } from '@grapevine/shared/cluster-client/topic-changes.ts';
import { covers, type Vector } from '@grapevine/shared/contracts/consistency-token.ts';
import type { PageSource } from './graph-context.ts';

/** A cached response. */
export interface CachedResponse {
  readonly body: Buffer;
  /** The token that covers the response, and its decoded form for comparisons. */
  readonly sources: readonly PageSource[];
  readonly states: readonly TopicState[];
}

/** Whether a topic is unchanged. */
export interface Standing {
  stands(state: TopicState): boolean;
}

/** Memory for all cached responses, in bytes: enough for the pages of thousands of users. */
const maxBytes = 32 * 1024 * 1024;
/** Largest response to cache: a page of 100 large messages should not replace a hundred small pages. */
const maxAnswerBytes = 256 * 1024;
/** Approximate memory of a cached response in addition to its body and key. */
const overheadBytes = 1_000;
/** The same for each origin of a page, in its token and its vector. */
const originBytes = 150;

/** Caches responses until one of the topics changes from which they were built. The least recently used ones are evicted first. */
export class ResponseCache {
  readonly #standing: Standing;
  /** Ordered by last use, the most recent one last. */
  readonly #answers = new Map<string, CachedResponse>();
  #bytes = 0;

  constructor(standing: Standing) {
    this.#standing = standing;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the response, if it is still valid and covers `atLeast`. */
  get(key: string, atLeast: Vector | undefined): CachedResponse | undefined {
    const kept = this.#answers.get(key);
    if (kept === undefined || !kept.states.every((state) => this.#standing.stands(state))) return undefined;
    if (atLeast !== undefined && !kept.states.every(({ vector }) => covers(vector, atLeast))) return undefined;
    this.#answers.delete(key);
    this.#answers.set(key, kept);
    return kept;
  }

  keep(key: string, answer: CachedResponse): void {
    this.#drop(key);
    const bytes = weigh(key, answer);
    if (bytes > maxAnswerBytes) return;
    // A small buffer is a part of Node's shared pool, and would keep all of it in memory.
    const body = Buffer.allocUnsafeSlow(answer.body.length);
    answer.body.copy(body);
    this.#answers.set(key, { ...answer, body });
    this.#bytes += bytes;
    for (const oldest of this.#answers.keys()) {
      if (this.#bytes <= maxBytes) break;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    const before = this.#answers.get(key);
    if (before === undefined) return;
    this.#answers.delete(key);
    this.#bytes -= weigh(key, before);
  }
}

function weigh(key: string, { body, states }: CachedResponse): number {
  const origins = states.reduce((sum, { vector }) => sum + vector.size, 0);
  // Text takes up to two bytes per character.
  return 2 * key.length + body.length + origins * originBytes + overheadBytes;
}
