import { type DocumentNode, GraphQLError, parse, type Source, specifiedRules, validate, visit } from 'graphql';
import type { Plugin } from 'graphql-yoga';
import { LRUCache } from 'lru-cache';
import type { BffWebConfig } from '../../config/schema.ts';
import type { ErrorCode } from '../../errors/catalogue.ts';
import { type DocumentLimits, limitRules } from './document-limits.ts';
import { maxRequestErrors } from './graphql-errors.ts';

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
 * Parses and validates documents within their limits, and caches them. It replaces Yoga's cache, which limits only the
 * number of documents, whatever their size, and builds a key from the names of all validation rules for every request.
 */
export function useDocuments(limits: DocumentLimits & Pick<BffWebConfig, 'maxTokens'>): Plugin {
  const rules = [...specifiedRules, ...limitRules(limits)];
  const parsed = new LRUCache<string, DocumentNode>({
    max: maxDocuments,
    maxSize: maxCharacters,
    sizeCalculation: (_document, text) => text.length,
    memoMethod: (text) => parseWithin(limits.maxTokens, text),
  });
  const valid = new WeakSet<DocumentNode>();
  const parseCached = (source: string | Source): DocumentNode =>
    parsed.memo(typeof source === 'string' ? source : source.body);
  return {
    onParse: ({ setParseFn }) => setParseFn(parseCached),
    onValidate({ params: { schema, documentAST }, setResult }) {
      if (valid.has(documentAST)) return setResult([]);
      // Each error can quote most of the document. So errors are not cached, and a long document gets only one.
      const maxErrors = documentAST.loc === undefined ? 1 : maxRequestErrors;
      const errors = validate(schema, documentAST, rules, { maxErrors }).slice(0, maxErrors);
      if (errors.length === 0) valid.add(documentAST);
      setResult(errors);
    },
  };
}

function parseWithin(maxTokens: number, text: string): DocumentNode {
  const noLocation = text.length > maxLocated.characters || text.split(/\r\n|[\n\r]/).length > maxLocated.lines;
  try {
    return withoutBlockStrings(parse(text, { maxTokens, noLocation }));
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

/**
 * Makes block strings ordinary ones with the same value. Error messages and keys of subscriptions print parts of a
 * document, which would indent each line of a block string by its depth.
 */
function withoutBlockStrings(document: DocumentNode): DocumentNode {
  return visit(document, { StringValue: (node) => (node.block === true ? { ...node, block: false } : undefined) });
}
