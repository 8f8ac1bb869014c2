import { type DocumentNode, GraphQLError, parse, type Source, specifiedRules, validate } from 'graphql';
import type { Plugin } from 'graphql-yoga';
import { LRUCache } from 'lru-cache';
import type { BffWebConfig } from '../../config/schema.ts';
import type { ErrorCode } from '../../errors/catalogue.ts';
import { type DocumentLimits, limitRules } from './document-limits.ts';

/** Documents in the cache; an application has tens of them. */
const maxDocuments = 1_000;
/** Characters of all documents in the cache. Parsed, they take about 100 MiB. */
const maxCharacters = 8 * 1024 * 1024;

/**
 * Maximum size of a document whose errors have locations. Each location is found by counting lines from the start, and
 * one error can have hundreds.
 */
const maxLocated = { characters: 32_768, lines: 1_000 };

/**
 * Parses and validates documents within their limits, and caches the results. It replaces Yoga's cache, which limits
 * only the number of documents, whatever their size, and builds a key from the names of all validation rules for every
 * request.
 */
export function useDocuments(limits: DocumentLimits & Pick<BffWebConfig, 'maxTokens'>): Plugin {
  const rules = [...specifiedRules, ...limitRules(limits)];
  const parsed = new LRUCache<string, DocumentNode>({
    max: maxDocuments,
    maxSize: maxCharacters,
    sizeCalculation: (_document, text) => text.length,
    memoMethod: (text) => parseWithin(limits.maxTokens, text),
  });
  const validated = new WeakMap<DocumentNode, readonly GraphQLError[]>();
  const parseCached = (source: string | Source): DocumentNode =>
    parsed.memo(typeof source === 'string' ? source : source.body);
  return {
    onParse: ({ setParseFn }) => setParseFn(parseCached),
    onValidate({ params: { schema, documentAST }, setResult }) {
      setResult(validated.getOrInsertComputed(documentAST, (document) => validate(schema, document, rules)));
    },
  };
}

function parseWithin(maxTokens: number, text: string): DocumentNode {
  const noLocation = text.length > maxLocated.characters || text.split(/\r\n|[\n\r]/).length > maxLocated.lines;
  try {
    return parse(text, { maxTokens, noLocation });
  } catch (error) {
    if (!(error instanceof GraphQLError)) throw error;
    if (error.message.includes('tokens. Parsing aborted')) {
      const message = `Expected at most ${maxTokens} lexical tokens.`;
      throw new GraphQLError(message, { extensions: { code: 'QUERY_TOO_COMPLEX' } });
    }
    // Yoga adds this code only to errors of HTTP requests.
    error.extensions['code'] = 'GRAPHQL_PARSE_FAILED' satisfies ErrorCode;
    throw error;
  }
}
