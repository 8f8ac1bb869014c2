import type { CachedResult } from '@grapevine/bff-core/graphql/compressed-results.ts';
import { type CheckedContext, type Cost, withCost } from '@grapevine/bff-core/graphql/operation-checks.ts';
import { standsWithTopics } from '@grapevine/bff-core/graphql/operation-cost.ts';
import type { HttpContext } from '@grapevine/bff-core/graphql/transport.ts';
import { CachedText, type SerializedBody } from '@grapevine/bff-core/page-cache/cached-text.ts';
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
import { misusesTokenVariable, splitVariables } from './token-variable.ts';

interface CachedQuery extends CachedResponse {
  /** The result without `extensions`, which differ between requests. */
  readonly text: CachedText;
  readonly cost: Cost;
}

/** Text takes up to two bytes per character, and its compressed copies take one more byte. */
const bytesPerCharacter = 3;
/**
 * Levels of arrays and objects in a key. The keys of valid queries have four levels; `JSON.stringify` throws at
 * thousands.
 */
const maxKeyDepth = 16;

/**
 * Caches the responses to queries that depend only on topics, and serves them before their document is parsed. List
 * this plugin after the operation checks: a response is cached only if its query passed them.
 */
export function useResponseCache(
  ports: PageCachePorts,
  metrics: WebMetrics,
): Plugin<GraphContext & CheckedContext, HttpContext> {
  const cache = new PageCache<CachedQuery>(ports);
  metrics.showCacheSize(() => cache.bytes);
  return {
    async onParams({ params, context: { transport }, setResult }) {
      const request = requestOf(params);
      if (request === undefined) return;
      const hit = await cache.find(transport.caller.identity, request.key, [transport.consistency, request.token]);
      if (hit === undefined) return;
      const { response: cached, laterToken } = hit;
      metrics.countOperation(OperationTypeNode.QUERY);
      metrics.countLookUp('hit');
      transport.reportCost(cached.cost.total);
      for (const { token } of cached.sources) transport.reportToken(laterToken ?? token);
      setResult(withCost(serializedAs(cached.text.serialized(laterToken), {}), params, cached.cost));
    },
    onExecute({ args, context, extendContext }) {
      const key = isCacheable(args) ? requestOf(context.params)?.key : undefined;
      if (key === undefined) return undefined;
      metrics.countLookUp('miss');
      const { caller, cost, reportPage } = context;
      const { writes } = context.cluster;
      const sources: PageSource[] = [];
      const shownTokens: string[] = [];
      extendContext({
        reportShownToken: (token) => void shownTokens.push(token),
        reportPage(page) {
          reportPage(page);
          sources.push(sourceOf(page, writes));
        },
      });
      return {
        onExecuteDone({ result, setResult }) {
          if (isAsyncIterable(result) || result.errors !== undefined) return;
          const json = JSON.stringify({ data: result.data });
          const text = new CachedText(json, shownTokens);
          const bytes = bytesPerCharacter * json.length;
          cache.keep(caller.identity, key, { text, cost, sources, bytes, takesToken: text.takesToken });
          setResult(serializedAs(text.serialized(), result));
        },
      };
    },
  };
}

/** Returns the key of a request, and the token among its variables. Undefined for a request that is not cached. */
function requestOf(params: GraphQLParams): { readonly key: string; readonly token: string | undefined } | undefined {
  const { token, others } = splitVariables(params);
  // Whether the request has a token is part of the key: if the document requires that variable, a request without it
  // must get an error.
  const request = [params.query, params.operationName, others, token !== undefined];
  return isDeeperThan(maxKeyDepth, request) ? undefined : { key: JSON.stringify(request), token };
}

const cacheable = new WeakMap<DocumentNode, boolean>();

function isCacheable({ schema, document, operationName }: ExecutionArgs): boolean {
  if (getOperationAST(document, operationName)?.operation !== 'query') return false;
  return cacheable.getOrInsertComputed(
    document,
    () => standsWithTopics(schema, document) && !asksForPresent(document) && !misusesTokenVariable(document),
  );
}

/**
 * Returns a result that Yoga sends as `text`, with the `extensions` that other plugins give it, instead of serializing
 * its data again.
 */
function serializedAs(
  { text, copies }: SerializedBody,
  result: ExecutionResult,
): CachedResult & { stringify(result: ExecutionResult): string } {
  return {
    ...result,
    copies,
    stringify: ({ extensions }) =>
      extensions === undefined ? text : `${text.slice(0, -1)},"extensions":${JSON.stringify(extensions)}}`,
  };
}
