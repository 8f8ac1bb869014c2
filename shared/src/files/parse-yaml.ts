import {
  type Document,
  isNode,
  isPair,
  LineCounter,
  type Node,
  parseDocument,
  type Scalar,
  visit,
  type YAMLError,
} from 'yaml';

export interface TextPosition {
  readonly line: number;
  readonly column: number;
}

export interface YamlProblem extends TextPosition {
  readonly message: string;
}

export interface ParsedYaml {
  /** With problems, the parser's best guess, or undefined. */
  readonly value: unknown;
  readonly problems: readonly YamlProblem[];
  readonly document: Document;
  positionOf(offset: number): TextPosition;
}

interface Mistake {
  readonly offset: number;
  readonly message: string;
}

/** Replaces the library's messages that are meant for programmers. */
const messages: Readonly<Record<string, string>> = {
  MULTIPLE_DOCS: 'expected one document, found a second one',
  NON_STRING_KEY: 'expected a text as the key; put a text that begins with { or [ in quotes',
  TAG_RESOLVE_FAILED: 'tags are not supported; put a text that begins with ! in quotes',
};

/** White space that YAML treats as a letter. Text that was copied from a web page often has such spaces. */
const unusualSpace = /[^\S \t\r\n]/;
const unusualSpaceMessage = 'found a no-break space or a similar character; use ordinary spaces';

/**
 * Parses YAML 1.2 that people wrote, with merge keys (`<<`). Keys are always texts. Besides the first syntax error,
 * this function reports valid YAML that silently gives another value than its author typed. Numbers under the keys in
 * `textKeys` stay texts. Never throws.
 */
export function parseYaml(text: string, textKeys: readonly string[] = []): ParsedYaml {
  const lineCounter = new LineCounter();
  const options = {
    prettyErrors: false,
    logLevel: 'error',
    merge: true,
    stringKeys: true,
    resolveKnownTags: false,
  } as const;
  const document = parseDocument(text, { ...options, lineCounter });
  const positionOf = (offset: number): TextPosition => {
    const { line, col } = lineCounter.linePos(offset);
    return { line, column: col };
  };
  // After a syntax error, the parser can report every later word of the text.
  const mistakes = [...document.errors.slice(0, 1), ...document.warnings].map((error) => {
    const { offset, message } = mistakeOf(error, text);
    const space = unusualSpaceNear(error, text);
    if (space === undefined) return { offset, message };
    const { line, column } = positionOf(space);
    return { offset, message: `${message}; in line ${line}, column ${column}, ${unusualSpaceMessage}` };
  });
  let value: unknown;
  try {
    keepTexts(document, text, textKeys);
    if (mistakes.length === 0) mistakes.push(...mistakesIn(document, text));
    value = document.toJS();
  } catch (error) {
    // Aliases that expand to too much, or a merge of something that is no map.
    if (mistakes.length === 0) mistakes.push({ offset: 0, message: (error as Error).message });
  }
  const problems = mistakes.map(({ offset, message }) => ({ ...positionOf(offset), message }));
  return { value, problems, document, positionOf };
}

function keepTexts(document: Document, text: string, keys: readonly string[]): void {
  visit(document, {
    Scalar(_key, scalar, ancestors) {
      if (typeof scalar.value !== 'number') return;
      if (keys.includes(String(ancestors.findLast(isPair)?.key))) scalar.value = sourceOf(scalar, text);
    },
  });
}

function mistakeOf({ pos: [offset], code, message }: YAMLError, text: string): Mistake {
  const touchesBracket = /[\w/][{[]|[}\]][\w/.:-]/.test(text.slice(offset - 1, offset + 1));
  if (touchesBracket && (code === 'UNEXPECTED_TOKEN' || code === 'MISSING_CHAR')) {
    return { offset, message: 'brackets begin a map or a list here; put a text with { or [ in quotes' };
  }
  return { offset, message: messages[code] ?? message };
}

/**
 * Returns the offset of the first unusual space in the lines of an error, or in the line before, whose wrong
 * indentation shows only later. Such a space is the likely cause, and nobody can see it.
 */
function unusualSpaceNear({ pos: [from, to] }: YAMLError, text: string): number | undefined {
  const lineBreakBefore = text.lastIndexOf('\n', from - 1);
  const start = text.lastIndexOf('\n', lineBreakBefore - 1) + 1;
  const end = text.indexOf('\n', to);
  const index = text.slice(start, end === -1 ? undefined : end).search(unusualSpace);
  return index === -1 ? undefined : start + index;
}

function mistakesIn(document: Document, text: string): Mistake[] {
  const mistakes: Mistake[] = [];
  const report = (node: Node, message: string | undefined): void => {
    if (message !== undefined) mistakes.push({ offset: node.range?.[0] ?? 0, message });
  };
  visit(document, {
    Alias(_key, alias, ancestors) {
      const target = alias.resolve(document);
      if (target === undefined) report(alias, 'this alias has no anchor; put a text that begins with * in quotes');
      else if (ancestors.includes(target)) report(alias, 'this alias is part of the value that it refers to');
    },
    Map(_key, { flow, items }) {
      for (const { key, value } of flow === true ? items : []) {
        if (!isNode(key)) continue;
        if (/^\/[/*]/.test(sourceOf(key, text))) report(key, 'comments begin with #, and JSON has none');
        else if (value === null) report(key, 'expected `key: value`; put a text with a comma in quotes');
      }
    },
    Scalar(_key, scalar) {
      if (scalar.type === 'PLAIN') report(scalar, mistakeInUnquoted(scalar, text));
    },
  });
  return mistakes;
}

function mistakeInUnquoted(scalar: Scalar, text: string): string | undefined {
  const { value, tag, anchor, range } = scalar;
  const source = sourceOf(scalar, text);
  if (tag === '!') return 'put a text that begins with ! in quotes';
  if (source === '' && anchor !== undefined) return 'this anchor has no value; put a text that begins with & in quotes';
  if (source === '' && /^ *#[^\s#]/.test(text.slice(range?.[0]))) {
    return 'the value is missing; put a text that begins with # in quotes';
  }
  if (typeof value === 'number' && (/^[-+]?0\d/.test(source) || !Number.isFinite(value))) {
    return `YAML reads this as the number ${value}; write a finite number without leading zeros, or a text in quotes`;
  }
  if (/^[“”„‘’].*[“”‘’]$/s.test(source)) return 'these are typographic quotes; use " or \'';
  if (/^\s|\s$/.test(source)) return unusualSpaceMessage;
  if (/\n\s*- /.test(source)) return 'an item of a list continues this text; check the indentation of the next lines';
  return undefined;
}

function sourceOf({ range }: Node, text: string): string {
  return text.slice(range?.[0], range?.[1]);
}
