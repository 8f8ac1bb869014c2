import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { type DocumentNode, GraphQLError, Lexer, parse, Source, TokenKind, visit } from 'graphql';
import { points, type Spend } from '../quotas/parsing-points.ts';
import { tooComplex } from './document-limits.ts';

/**
 * Maximum size of a document whose errors have locations. Each location is found by counting lines from the start, and
 * one error can have hundreds.
 */
const maxLocated = { characters: 32_768, lines: 1_000 };

/**
 * The most levels of brackets. The parser and the rules recurse for each level, and a few hundred levels more would
 * overflow the stack.
 */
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
 * Parses a document, and charges the parsing points to `spend`. Throws a `GraphQLError` for a syntax error, or if the
 * document exceeds a limit.
 */
export function parseDocument(text: string, maxTokens: number, spend: Spend): DocumentNode {
  spend?.(text.length * points.documentCharacter);
  const noLocation = text.length > maxLocated.characters || text.split(/\r\n|[\n\r]/).length > maxLocated.lines;
  try {
    requireTokensWithin(maxTokens, text, spend);
    const document = parse(text, { noLocation });
    requireFewSelectionSets(document);
    return withoutBlockStrings(document);
  } catch (error) {
    if (error instanceof GraphQLError) error.extensions['code'] ??= 'GRAPHQL_PARSE_FAILED' satisfies ErrorCode;
    throw error;
  }
}

/** Checks the number and the nesting of a document's tokens, without recursion. */
function requireTokensWithin(maxTokens: number, text: string, spend: Spend): void {
  const lexer = new Lexer(new Source(text));
  let tokens = 0;
  try {
    for (let nesting = 0; lexer.advance().kind !== TokenKind.EOF;) {
      nesting += nestingSteps.get(lexer.token.kind) ?? 0;
      if (++tokens > maxTokens) throw tooComplex(`${maxTokens} lexical tokens`);
      if (nesting > maxNesting) throw tooComplex(`${maxNesting} nested brackets`);
    }
  } finally {
    spend?.(tokens * points.documentToken);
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

/**
 * Turns block strings into ordinary strings with the same value. Error messages and keys of subscriptions print parts
 * of a document, which would indent each line of a block string by its depth.
 */
function withoutBlockStrings(document: DocumentNode): DocumentNode {
  return visit(document, { StringValue: (node) => (node.block === true ? { ...node, block: false } : undefined) });
}
