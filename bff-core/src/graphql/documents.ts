import {
  type DocumentNode,
  GraphQLError,
  type GraphQLSchema,
  locatedError,
  NoFragmentCyclesRule,
  specifiedRules,
  UniqueFragmentNamesRule,
  type ValidationRule,
  validate,
} from 'graphql';
import type { GraphQLParams, Plugin } from 'graphql-yoga';
import { LRUCache } from 'lru-cache';
import { points, type Spend } from '../quotas/parsing-points.ts';
import type { Quotas } from '../quotas/quotas.ts';
import { countComparedPairs } from './compared-pairs.ts';
import { type DocumentLimits, introspectionFieldsOf, limitRules, tooComplex } from './document-limits.ts';
import { maxRequestErrors } from './graphql-errors.ts';
import { nestedReadsOf } from './operation-cost.ts';
import { parseDocument } from './parse-document.ts';
import type { HttpContext, Transport } from './transport.ts';

/** Documents in the cache; an application has tens of them. */
const maxDocuments = 1_000;
/** Characters of all documents in the cache. When parsed, the documents take about 100 MiB. */
const maxCharacters = 8 * 1024 * 1024;
/**
 * The pairs of fields that a document may make graphql-js compare, per token of `maxTokens`. Comparing that many takes
 * about as long as all other rules together.
 */
const pairsPerToken = 5;

interface ValidDocument {
  readonly document: DocumentNode;
  /**
   * The parsing points for each use of the cached document. Only introspection and reads below the root have such
   * points, because the cost of an operation does not reflect their CPU time.
   */
  readonly pointsPerUse: number;
}

interface Refusal {
  readonly errors: readonly GraphQLError[];
}

/**
 * Parses and validates documents within their limits, and caches the valid documents. This class replaces Yoga's cache,
 * which limits only the number of documents, whatever their size, and builds a key from the names of all rules for
 * every request.
 */
export class Documents {
  readonly #schema: GraphQLSchema;
  readonly #maxTokens: number;
  readonly #firstRules: readonly ValidationRule[];
  readonly #valid = new LRUCache<string, ValidDocument>({
    max: maxDocuments,
    maxSize: maxCharacters,
    sizeCalculation: (_document, text) => text.length,
  });

  constructor(schema: GraphQLSchema, limits: DocumentLimits) {
    this.#schema = schema;
    this.#maxTokens = limits.maxTokens;
    // One of the specified rules recurses for each pair of fragments in two cycles, which would overflow the stack.
    // A second fragment of the same name can hide a cycle.
    this.#firstRules = [...limitRules(limits), UniqueFragmentNamesRule, NoFragmentCyclesRule];
  }

  /** Whether `read` would charge no parsing points for a text. */
  isFree(text: string): boolean {
    return this.#valid.peek(text)?.pointsPerUse === 0;
  }

  /**
   * Returns the valid document of a text, or its errors. Errors are not cached, because each error can quote the text.
   */
  read(text: string, spend: Spend): DocumentNode | Refusal {
    const found = this.#valid.get(text) ?? this.#readNew(text, spend);
    if ('errors' in found) return found;
    if (found.pointsPerUse > 0) spend?.(found.pointsPerUse);
    return found.document;
  }

  #readNew(text: string, spend: Spend): ValidDocument | Refusal {
    try {
      const document = parseDocument(text, this.#maxTokens, spend);
      const errors = this.#validate(document, spend);
      spend?.(points.validation + errors.length * points.validationError);
      if (errors.length > 0) return { errors };
      const introspection = introspectionFieldsOf(document) * points.introspectionField;
      const nestedReads = nestedReadsOf(this.#schema, document) * points.nestedRead;
      const valid = { document, pointsPerUse: introspection + nestedReads };
      this.#valid.set(text, valid);
      return valid;
    } catch (error) {
      if (error instanceof GraphQLError) return { errors: [error] };
      throw error;
    }
  }

  /** The limits come first, because one of the specified rules takes quadratic time. */
  #validate(document: DocumentNode, spend: Spend): readonly GraphQLError[] {
    // A document without locations is long, and each error can quote most of it.
    const maxErrors = document.loc === undefined ? 1 : maxRequestErrors;
    // The limits of Grapevine bound the reuse of fragments, and have their own error code.
    const validationOptions = { maxErrors, maxFragmentReuseWork: Number.POSITIVE_INFINITY };
    const errorsBy = (rules: readonly ValidationRule[]) =>
      validate(this.#schema, document, rules, validationOptions).slice(0, maxErrors);
    const exceeded = errorsBy(this.#firstRules);
    if (exceeded.length > 0) return exceeded;
    const maxPairs = pairsPerToken * this.#maxTokens;
    const pairs = countComparedPairs(document, maxPairs);
    if (pairs > maxPairs) {
      return [
        tooComplex(`${maxPairs} pairs of fields or fragments for the same place in the result; repeat them less`),
      ];
    }
    spend?.(pairs * points.comparedPair);
    return errorsBy(specifiedRules);
  }
}

/** Gives Yoga the document of each HTTP request, within the caller's quota for parsing. */
export function useDocuments(documents: Documents, quotas: Quotas): Plugin<Transport, HttpContext> {
  const found = new WeakMap<GraphQLParams, DocumentNode>();
  return {
    // Yoga calls the handler after it has checked the parameters, unless a plugin has the result already.
    onParams({ paramsHandler, setParamsHandler, context: { transport } }) {
      setParamsHandler(async (payload) => {
        const { query = '' } = payload.params;
        const read = (spend: Spend) => documents.read(query, spend);
        try {
          const document = documents.isFree(query)
            ? read(undefined)
            : await quotas.parse(transport.caller.identity, read);
          if ('errors' in document) return document;
          found.set(payload.params, document);
        } catch (error) {
          return { errors: [locatedError(error, undefined)] };
        }
        return paramsHandler(payload);
      });
    },
    onParse: ({ context, setParseFn }) => setParseFn(() => found.get(context.params)),
    onValidate: ({ setResult }) => setResult([]),
  };
}
