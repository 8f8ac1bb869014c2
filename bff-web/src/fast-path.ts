import { decodeToken } from '@grapevine/shared/contracts/consistency-token.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import {
  type DocumentNode,
  type ExecutionArgs,
  type ExecutionResult,
  getOperationAST,
  type OperationDefinitionNode,
} from 'graphql';
import type { ResultType } from './accepted-types.ts';
import { CompiledQueries } from './compiled-queries.ts';
import type { Documents } from './documents.ts';
import { contextOf, type GraphSources, type PageSource, type VerifiedRequest } from './graph-context.ts';
import { presentResult, type ReportFor } from './graphql-errors.ts';
import { type OperationChecks, refusalOf } from './operation-checks.ts';
import { standsWithTopics } from './operation-cost.ts';
import type { ResponseCache } from './response-cache.ts';
import { jsonResponse, type ResultResponse, responseOf } from './result-response.ts';
import { schema } from './schema/schema.ts';

export interface FastPathOptions {
  readonly sources: GraphSources;
  readonly documents: Documents;
  readonly checks: OperationChecks;
  readonly cache: ResponseCache;
  readonly reportFor: ReportFor;
  /** Called for every cacheable query, with whether it was a cache hit. */
  readonly onLookUp: (outcome: 'hit' | 'miss') => void;
}

/** A valid query or mutation with its variables. */
export interface PlainOperation {
  readonly args: Omit<ExecutionArgs, 'contextValue'>;
  readonly operation: OperationDefinitionNode;
  /** Whether its response can be cached until its topics change. */
  readonly isLasting: boolean;
  /** Equal for equal documents with equal variables. */
  readonly key: string;
}

/** Members of a plain request. Requests with any other member take the normal path. */
const plainMembers: ReadonlySet<string> = new Set(['query', 'variables', 'operationName']);

/**
 * Executes plain queries and mutations (valid documents with a single JSON result) without the layers that other requests need. Caches the
 * response for the same query and variables until one of the topics changes from which it was built. Other requests take the normal
 * path, which returns the same responses.
 */
export class FastPath {
  readonly #options: FastPathOptions;
  readonly #queries = new CompiledQueries();
  /** Whether the response of a query can be cached until its topics change. */
  readonly #lasting = new WeakMap<OperationDefinitionNode, boolean>();

  constructor(options: FastPathOptions) {
    this.#options = options;
  }

  /** Returns the response to `query` as one of the JSON types; undefined if its request must take the normal path. */
  async answer(
    query: PlainOperation,
    type: ResultType,
    verified: VerifiedRequest,
  ): Promise<ResultResponse | undefined> {
    const { sources, checks, cache, reportFor, onLookUp } = this.#options;
    const present = (result: ExecutionResult): ResultResponse =>
      responseOf(presentResult(result, type, reportFor(verified.requestId)), type);
    const refusal = refusalOf(query.args, { caller: verified, reportCost: verified.reportCost }, checks);
    if (refusal !== undefined) return present({ errors: [refusal] });
    const { consistency } = verified;
    const atLeast = consistency === undefined ? undefined : decodeToken(consistency);
    // Callers that may read the same topics get the same response.
    const key = topicAccess(verified.identity, 'messages:read').key + query.key;
    const before = query.isLasting ? cache.get(key, atLeast) : undefined;
    if (query.isLasting) onLookUp(before === undefined ? 'miss' : 'hit');
    if (before !== undefined) {
      for (const { token } of before.sources) verified.reportToken(token);
      return jsonResponse(before.body, type);
    }
    const pages: PageSource[] = [];
    const { writes } = sources.cluster;
    const contextValue = contextOf(verified, sources, (page) => pages.push(page));
    const result = await this.#queries.execute(query.operation, { ...query.args, contextValue });
    // The variables are invalid, so nothing was executed.
    if (result.data === undefined) return undefined;
    const answer = present(result);
    if (query.isLasting && result.errors === undefined) {
      const states = pages.map(({ topic, digest, token }) => ({ topic, digest, vector: decodeToken(token), writes }));
      cache.keep(key, { body: answer.body, sources: pages, states });
    }
    return answer;
  }

  /** Returns the operation of `request`, an object that is not validated yet; undefined if it must take the normal path. */
  read(request: object): PlainOperation | undefined {
    const { query, variables = null, operationName = null } = request as Readonly<Record<string, unknown>>;
    if (typeof query !== 'string' || typeof variables !== 'object' || Array.isArray(variables)) return undefined;
    if (operationName !== null && typeof operationName !== 'string') return undefined;
    if (!Object.keys(request).every((member) => plainMembers.has(member))) return undefined;
    const { document } = this.#options.documents.read(query);
    const operation = document === undefined ? undefined : getOperationAST(document, operationName);
    if (document === undefined || operation == null || operation.operation === 'subscription') return undefined;
    const variableValues = variables as Readonly<Record<string, unknown>> | null;
    return {
      args: { schema, document, operationName, variableValues },
      operation,
      isLasting: this.#isLasting(operation, document),
      key: JSON.stringify([query, operationName, variables]),
    };
  }

  #isLasting(operation: OperationDefinitionNode, document: DocumentNode): boolean {
    if (operation.operation !== 'query') return false;
    const before = this.#lasting.get(operation);
    if (before !== undefined) return before;
    const lasting = standsWithTopics(schema, document);
    this.#lasting.set(operation, lasting);
    return lasting;
  }
}
