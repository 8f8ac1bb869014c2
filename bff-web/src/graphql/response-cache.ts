import type { CachedResult } from '@grapevine/bff-core/graphql/compressed-results.ts';
import { type CheckedContext, type Cost, withCost } from '@grapevine/bff-core/graphql/operation-checks.ts';
import { standsWithTopics } from '@grapevine/bff-core/graphql/operation-cost.ts';
import type { HttpContext } from '@grapevine/bff-core/graphql/transport.ts';
import type { CompressedCopies } from '@grapevine/bff-core/page-cache/compressed-copies.ts';
import {
  type CachedResponse,
  PageCache,
  type PageCachePorts,
  type PageSource,
  sourceOf,
} from '@grapevine/bff-core/page-cache/page-cache.ts';
import { isDeeperThan } from '@grapevine/shared/contracts/input/json-depth.ts';
import {
  type DocumentNode,
  type ExecutionArgs,
  type ExecutionResult,
  getOperationAST,
  OperationTypeNode,
} from 'graphql';
import { type GraphQLParams, isAsyncIterable, type Plugin } from 'graphql-yoga';
import type { GraphContext } from '../context/graph-context.ts';
import type { WebMetrics } from '../metrics.ts';
import { asksForPresent } from './asks-for-present.ts';

interface CachedQuery extends CachedResponse {
  /** The result without `extensions`, which differ between requests. */
  readonly json: string;
  readonly copies: CompressedCopies;
  readonly cost: Cost;
}

/** Text takes up to two bytes for each character, and its compressed copies one more. */
const bytesPerCharacter = 3;
/** Levels of arrays and objects in a key. Those of valid queries have four; `JSON.stringify` throws at thousands. */
const maxKeyDepth = 16;

/**
 * Caches the responses to queries that depend only on topics, and serves them before their document is parsed. List it
 * after the operation checks: a response is cached only if its query passed them.
 */
export function useResponseCache(
  ports: PageCachePorts,
  metrics: WebMetrics,
): Plugin<GraphContext & CheckedContext, HttpContext> {
  const cache = new PageCache<CachedQuery>(ports);
  metrics.showCacheSize(() => cache.bytes);
  return {
    async onParams({ params, context: { transport }, setResult }) {
      const key = keyOf(params);
      if (key === undefined) return;
      const cached = await cache.find(transport.caller.identity, key, transport.consistency);
      if (cached === undefined) return;
      metrics.countOperation(OperationTypeNode.QUERY);
      metrics.countLookUp('hit');
      transport.reportCost(cached.cost.total);
      for (const { token } of cached.sources) transport.reportToken(token);
      setResult(withCost(serializedAs(cached.json, { copies: cached.copies }), params, cached.cost));
    },
    onExecute({ args, context, extendContext }) {
      const key = isCacheable(args) ? keyOf(context.params) : undefined;
      if (key === undefined) return undefined;
      metrics.countLookUp('miss');
      const { caller, cost, reportPage } = context;
      const { writes } = context.cluster;
      const sources: PageSource[] = [];
      extendContext({
        reportPage(page) {
          reportPage(page);
          sources.push(sourceOf(page, writes));
        },
      });
      return {
        onExecuteDone({ result, setResult }) {
          if (isAsyncIterable(result) || result.errors !== undefined) return;
          const json = JSON.stringify({ data: result.data });
          const copies = new Map();
          cache.keep(caller.identity, key, { json, copies, cost, sources, bytes: bytesPerCharacter * json.length });
          setResult(serializedAs(json, { ...result, copies }));
        },
      };
    },
  };
}

/** Undefined for a request that is not cached. */
function keyOf({ query, operationName, variables }: GraphQLParams): string | undefined {
  const request = [query, operationName, variables];
  if (isDeeperThan(maxKeyDepth, request)) return undefined;
  return JSON.stringify(request);
}

const cacheable = new WeakMap<DocumentNode, boolean>();

function isCacheable({ schema, document, operationName }: ExecutionArgs): boolean {
  if (getOperationAST(document, operationName)?.operation !== 'query') return false;
  return cacheable.getOrInsertComputed(document, () => standsWithTopics(schema, document) && !asksForPresent(document));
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
