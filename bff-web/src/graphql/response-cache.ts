import type { TopicState } from '@grapevine/bff-core/cluster-client/streams/topic-changes.ts';
import type { CachedResult, CompressedCopies } from '@grapevine/bff-core/graphql/compressed-results.ts';
import { type CheckedContext, type Cost, withCost } from '@grapevine/bff-core/graphql/operation-checks.ts';
import { standsWithTopics } from '@grapevine/bff-core/graphql/operation-cost.ts';
import type { HttpContext, Transport } from '@grapevine/bff-core/graphql/transport.ts';
import { isDeeperThan } from '@grapevine/shared/contracts/input/json-depth.ts';
import { covers, decodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { minCompressedBytes } from '@grapevine/shared/http/compress.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import {
  type DocumentNode,
  type ExecutionArgs,
  type ExecutionResult,
  getOperationAST,
  OperationTypeNode,
} from 'graphql';
import { type GraphQLParams, isAsyncIterable, type Plugin } from 'graphql-yoga';
import { LRUCache } from 'lru-cache';
import type { GraphContext, PageSource } from '../context/graph-context.ts';
import type { WebMetrics } from '../metrics.ts';

export interface CachedResponse {
  /** The result without `extensions`, which differ between requests. */
  readonly json: string;
  /** Undefined for a short response. */
  readonly copies?: CompressedCopies | undefined;
  readonly cost: Cost;
  /** The topics from which it was built, each with a token that covers it. */
  readonly states: readonly (TopicState & PageSource)[];
}

/** Whether a topic is unchanged. */
export interface Standing {
  stands(state: TopicState): boolean;
}

/** Memory for all cached responses, in bytes: enough for the pages of thousands of users. */
const maxBytes = 32 * 1024 * 1024;
/** Largest response to cache: a page of 100 large messages should not replace a hundred small pages. */
const maxResponseBytes = 512 * 1024;
/** Approximate memory of a cached response in addition to its body and key. */
const overheadBytes = 1_000;
/** Approximate memory of each origin of a page, in its token and its vector. */
const originBytes = 150;
/** Levels of arrays and objects in a key. Those of valid queries have four; `JSON.stringify` throws at thousands. */
const maxKeyDepth = 16;

/**
 * Caches responses until one of the topics changes from which they were built. The least recently used ones are evicted
 * first.
 */
export class ResponseCache {
  readonly #standing: Standing;
  readonly #responses = new LRUCache<string, CachedResponse>({
    maxSize: maxBytes,
    maxEntrySize: maxResponseBytes,
    sizeCalculation: bytesOf,
  });

  constructor(standing: Standing) {
    this.#standing = standing;
  }

  get bytes(): number {
    return this.#responses.calculatedSize;
  }

  /** Returns the response, if it is still valid and covers `atLeast`. */
  get(key: string, atLeast: Vector | undefined): CachedResponse | undefined {
    const cached = this.#responses.get(key);
    const isValid = (state: TopicState): boolean =>
      this.#standing.stands(state) && (atLeast === undefined || covers(state.vector, atLeast));
    return cached?.states.every(isValid) ? cached : undefined;
  }

  keep(key: string, response: CachedResponse): void {
    this.#responses.set(key, response);
  }
}

function bytesOf({ json, copies, states }: CachedResponse, key: string): number {
  const origins = states.reduce((sum, { vector }) => sum + vector.size, 0);
  // Text takes up to two bytes per character.
  return (
    2 * (key.length + json.length) + (copies === undefined ? 0 : json.length) + origins * originBytes + overheadBytes
  );
}

/**
 * Caches the responses to queries that depend only on topics, and serves them before their document is parsed. List it
 * after the operation checks: a response is cached only if its query passed them.
 */
export function useResponseCache(
  cache: ResponseCache,
  metrics: WebMetrics,
): Plugin<GraphContext & CheckedContext, HttpContext> {
  metrics.showCacheSize(() => cache.bytes);
  return {
    onParams({ params, context: { transport }, setResult }) {
      const { consistency } = transport;
      const atLeast = consistency === undefined ? undefined : decodeToken(consistency);
      const key = keyOf(transport, params);
      const cached = key === undefined ? undefined : cache.get(key, atLeast);
      if (cached === undefined) return;
      metrics.countOperation(OperationTypeNode.QUERY);
      metrics.countLookUp('hit');
      transport.reportCost(cached.cost.total);
      for (const { token } of cached.states) transport.reportToken(token);
      setResult(withCost(serializedAs(cached.json, { copies: cached.copies }), params, cached.cost));
    },
    onExecute({ args, context, extendContext }) {
      const key = isCacheable(args) ? keyOf(context, context.params) : undefined;
      if (key === undefined) return undefined;
      metrics.countLookUp('miss');
      const { cost, reportPage } = context;
      const { writes } = context.cluster;
      const states: (TopicState & PageSource)[] = [];
      extendContext({
        reportPage(page) {
          reportPage(page);
          states.push({ ...page, vector: decodeToken(page.token), writes });
        },
      });
      return {
        onExecuteDone({ result, setResult }) {
          if (isAsyncIterable(result) || result.errors !== undefined) return;
          const json = JSON.stringify({ data: result.data });
          const copies = json.length < minCompressedBytes ? undefined : new Map();
          cache.keep(key, { json, copies, cost, states });
          setResult(serializedAs(json, result));
        },
      };
    },
  };
}

/** Callers that may read the same topics get the same response. Undefined for a request that is not cached. */
function keyOf({ caller }: Transport, { query, operationName, variables }: GraphQLParams): string | undefined {
  const request = [query, operationName, variables];
  if (isDeeperThan(maxKeyDepth, request)) return undefined;
  return topicAccess(caller.identity, 'messages:read').key + JSON.stringify(request);
}

const cacheable = new WeakMap<DocumentNode, boolean>();

function isCacheable({ schema, document, operationName }: ExecutionArgs): boolean {
  if (getOperationAST(document, operationName)?.operation !== 'query') return false;
  return cacheable.getOrInsertComputed(document, () => standsWithTopics(schema, document));
}

/**
 * Returns a result that Yoga sends as `json`, with the `extensions` that other plugins give it, instead of serializing
 * its data again.
 */
function serializedAs(
  json: string,
  result: CachedResult,
): CachedResult & { stringify(result: ExecutionResult): string } {
  return {
    ...result,
    stringify: ({ extensions }) =>
      extensions === undefined ? json : `${json.slice(0, -1)},"extensions":${JSON.stringify(extensions)}}`,
  };
}
