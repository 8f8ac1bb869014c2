import {
  type DocumentNode,
  GraphQLError,
  Lexer,
  NoFragmentCyclesRule,
  parse,
  Source,
  specifiedRules,
  TokenKind,
  UniqueFragmentNamesRule,
  validate,
  visit,
} from 'graphql';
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

/** The parser and the rules recurse for each bracket, and a few hundred levels more would overflow the stack. */
const maxNesting = 256;
/**
 * Rules and executors also recurse through fragments, whose nesting no bracket shows. Only a document with more than
 * the default of `maxTokens` can have this many selection sets.
 */
const maxSelectionSets = 1_000;
const nestingSteps = new Map<TokenKind, number>([
  [TokenKind.BRACE_L, 1],
  [TokenKind.BRACKET_L, 1],
  [TokenKind.BRACE_R, -1],
  [TokenKind.BRACKET_R, -1],
]);

/**
 * Parses and validates documents within their limits, and caches them. It replaces Yoga's cache, which limits only the
 * number of documents, whatever their size, and builds a key from the names of all validation rules for every request.
 */
export function useDocuments(limits: DocumentLimits & Pick<BffWebConfig, 'maxTokens'>): Plugin {
  // One of the specified rules recurses for each pair of fragments in two cycles, which would overflow the stack.
  // A second fragment of the same name can hide a cycle.
  const firstRules = [...limitRules(limits), UniqueFragmentNamesRule, NoFragmentCyclesRule];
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
      // The limits come first, because one of the specified rules takes quadratic time.
      const exceeded = validate(schema, documentAST, firstRules, { maxErrors });
      const found = exceeded.length > 0 ? exceeded : validate(schema, documentAST, specifiedRules, { maxErrors });
      const errors = found.slice(0, maxErrors);
      if (errors.length === 0) valid.add(documentAST);
      setResult(errors);
    },
  };
}

function parseWithin(maxTokens: number, text: string): DocumentNode {
  const noLocation = text.length > maxLocated.characters || text.split(/\r\n|[\n\r]/).length > maxLocated.lines;
  try {
    requireTokensWithin(maxTokens, text);
    const document = parse(text, { noLocation });
    requireFewSelectionSets(document);
    return withoutBlockStrings(document);
  } catch (error) {
    // Yoga adds this code only to errors of HTTP requests.
    if (error instanceof GraphQLError) error.extensions['code'] ??= 'GRAPHQL_PARSE_FAILED' satisfies ErrorCode;
    throw error;
  }
}

/** Checks the number and the nesting of a document's tokens, without recursion. */
function requireTokensWithin(maxTokens: number, text: string): void {
  const lexer = new Lexer(new Source(text));
  for (let [tokens, nesting] = [1, 0]; lexer.advance().kind !== TokenKind.EOF; tokens++) {
    nesting += nestingSteps.get(lexer.token.kind) ?? 0;
    if (tokens > maxTokens) throw tooComplex(`${maxTokens} lexical tokens`);
    if (nesting > maxNesting) throw tooComplex(`${maxNesting} nested brackets`);
  }
}

function requireFewSelectionSets(document: DocumentNode): void {
  let sets = 0;
  visit(document, {
    SelectionSet() {
      if (++sets > maxSelectionSets) throw tooComplex(`${maxSelectionSets} selection sets`);
    },
  });
}

function tooComplex(limit: string): GraphQLError {
  return new GraphQLError(`Expected at most ${limit}.`, { extensions: { code: 'QUERY_TOO_COMPLEX' } });
}

/**
 * Makes block strings ordinary ones with the same value. Error messages and keys of subscriptions print parts of a
 * document, which would indent each line of a block string by its depth.
 */
function withoutBlockStrings(document: DocumentNode): DocumentNode {
  return visit(document, { StringValue: (node) => (node.block === true ? { ...node, block: false } : undefined) });
}
