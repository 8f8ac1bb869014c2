import type { MessagesResponse } from '@grapevine/shared/contracts/node-api.ts';
import { covers, decodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';
import { jsonBytesOf } from '../cluster-client/nodes/json-bytes.ts';
import type { TopicChanges, TopicState } from '../cluster-client/streams/topic-changes.ts';
import type { Quotas } from '../quotas/quotas.ts';

/** What the cache keeps about a page from which a response was built. */
export interface PageSource extends TopicState {
  /** Covers everything on the page. */
  readonly token: string;
  /** The bytes that a read of the page is charged to an end user's quota. */
  readonly readBytes: number;
}

export interface CachedResponse {
  readonly sources: readonly PageSource[];
  /** The most memory that the response's content can take. */
  readonly bytes: number;
  /** Whether the response can be sent with a later token than the tokens of its sources. */
  readonly takesToken: boolean;
}

export interface Hit<Response> {
  readonly response: Response;
  /** If set, the response must be sent with this token instead of the tokens of its sources. */
  readonly laterToken?: string;
}

export interface PageCachePorts {
  readonly changes: Pick<TopicChanges, 'stands' | 'positionOf'>;
  readonly quotas: Pick<Quotas, 'responseBytes'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** Memory for all responses, in bytes: enough for the newest pages of several hundred topics. */
const maxBytes = 32 * 1024 * 1024;
/** A page of 100 large messages should not replace a hundred small pages. */
export const maxResponseBytes = 512 * 1024;
/**
 * A response's key and sources may take as much memory as its content. A query can have hundreds of sources, each with
 * a long token.
 */
const maxEntryBytes = 2 * maxResponseBytes;
/** Approximate memory of a response in addition to its content and key. */
const overheadBytes = 1_000;
/** Approximate memory of a source without its origins. */
const sourceBytes = 500;
/** Approximate memory of each origin of a page, in its token and its vector. */
const originBytes = 150;
/**
 * The longest time for which a response is cached. A page can come from a node whose data is outdated. Repairing that
 * node changes nothing at the followed node, so no event would invalidate the page.
 */
const maxAgeMs = 60_000;

/** `writes` is `ClusterClient.writes` from before the page was read. */
export function sourceOf(page: MessagesResponse, writes: number): PageSource {
  const { topic, token } = page;
  const vector = decodeToken(token);
  return { topic: topic.name, digest: topic.digest, token, vector, writes, readBytes: jsonBytesOf(page) };
}

/**
 * Keeps responses that were built from pages, until one of their topics changes. All callers who may read those topics
 * share a response, whatever else they may read. So a response must depend on nothing else about its caller.
 */
export class PageCache<Response extends CachedResponse> {
  readonly #ports: PageCachePorts;
  readonly #responses: LRUCache<string, Response>;

  constructor(ports: PageCachePorts) {
    this.#ports = ports;
    this.#responses = new LRUCache<string, Response>({
      maxSize: maxBytes,
      maxEntrySize: maxEntryBytes,
      sizeCalculation: memoryOf,
      ttl: maxAgeMs,
      ttlResolution: 0,
      perf: { now: () => ports.clock.monotonicMs() },
    });
  }

  get bytes(): number {
    return this.#responses.calculatedSize;
  }

  keep(identity: Identity, request: string, response: Response): void {
    // Nodes give a caller without access an empty page, which must not reach other callers.
    if (!mayRead(identity, response)) return;
    if (response.bytes <= maxResponseBytes) this.#responses.set(keyOf(identity, request), response);
  }

  /**
   * Returns the cached response if the caller may read it, and if the response is current, covers all `tokens` and
   * passes `isEnough`. The caller's quota is then charged as if the caller had read the pages. A caller over the quota
   * gets a cache miss, and is refused when it reads the pages itself.
   */
  async find(
    identity: Identity,
    request: string,
    tokens: readonly (string | undefined)[],
    isEnough: (response: Response) => boolean = () => true,
  ): Promise<Hit<Response> | undefined> {
    const { changes, quotas } = this.#ports;
    const required = tokens.filter((token) => token !== undefined).map(decodeToken);
    const response = this.#responses.get(keyOf(identity, request));
    if (response === undefined || !mayRead(identity, response) || !isEnough(response)) return undefined;
    if (!response.sources.every((source) => changes.stands(source))) return undefined;
    const hit = this.#covering(response, required);
    if (hit === undefined || !isEndUser(identity)) return hit;
    const bytes = response.sources.reduce((sum, { readBytes }) => sum + readBytes, 0);
    return (await quotas.responseBytes.tryTake(identity.subject, bytes)) ? hit : undefined;
  }

  /**
   * Returns a cache hit if the response covers the `required` consistency tokens. Most tokens are newer than a cached
   * page, because a write to any topic advances them. But if the page's topic has not changed, a read at the current
   * position of the followed node would return the same page. The response is then sent with that position's token.
   */
  #covering(response: Response, required: readonly Vector[]): Hit<Response> | undefined {
    const coversAll = ({ vector }: { readonly vector: Vector }): boolean =>
      required.every((one) => covers(vector, one));
    if (response.sources.every(coversAll)) return { response };
    const position = response.takesToken ? this.#ports.changes.positionOf(response.sources) : undefined;
    return position !== undefined && coversAll(position) ? { response, laterToken: position.token } : undefined;
  }
}

/** A response without pages is never shared, because no topic then shows that a caller has the scope for reading. */
function mayRead(identity: Identity, { sources }: CachedResponse): boolean {
  const access = topicAccess(identity, 'messages:read');
  return sources.length > 0 && sources.every(({ topic }) => access.allows(topic));
}

/** End users and services have separate entries, because nodes shorten large pages for end users. */
function keyOf(identity: Identity, request: string): string {
  return `${isEndUser(identity) ? 'user' : 'service'} ${request}`;
}

function memoryOf({ bytes, sources }: CachedResponse, key: string): number {
  const origins = sources.reduce((sum, { vector }) => sum + vector.size, 0);
  // Text takes up to two bytes per character.
  return bytes + 2 * key.length + sources.length * sourceBytes + origins * originBytes + overheadBytes;
}
