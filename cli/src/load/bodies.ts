import { CommandError } from '../command-error.ts';

/** The largest body that a node can be set to accept. */
export const maxBodyBytes = 1024 * 1024;

/** An application's own bodies. */
export interface Bodies {
  readonly texts: readonly string[];
  readonly contentType: string;
  /** Set if the name of the file promises a table, whose rows and cells are not parsed. */
  readonly isTable?: true;
}

/** A body, and where the file has it. */
interface Found {
  readonly text: string;
  readonly place: string;
}

/** Enough of a body to recognize it, within one line of a terminal. */
const shownCharacters = 60;

/** Node has this function, but TypeScript's types do not declare it. */
const { rawJSON } = JSON as JSON & { rawJSON(text: string): unknown };

/**
 * Returns the items of a `.json` file that is one array, and otherwise one body per line that is not blank. The name of
 * the file says whether the bodies are JSON.
 */
export function bodiesIn(text: string, file: string): Bodies {
  const isJson = /\.(json|jsonl|ndjson)$/i.test(file);
  const lines = text
    .split(/\r\n?|\n/)
    .flatMap((line, index) => (line.trim() === '' ? [] : { text: line, place: `line ${index + 1}` }));
  const items = /\.json$/i.test(file) ? itemsIn(text, lines, file) : undefined;
  if (items === undefined && lines.length > 1 && jsonMistakeIn(text) === undefined) {
    const expected = 'expected one body on each line, or an array in a file whose name ends in .json';
    throw new CommandError(`${file}: found one JSON value on ${lines.length} lines, ${expected}.`);
  }
  const found = items ?? lines;
  const texts = found.map((body) => body.text);
  if (texts.length === 0) throw new CommandError(`${file}: found no bodies, expected at least one.`);
  for (const body of found) {
    const mistake = mistakeIn(body.text, isJson);
    if (mistake !== undefined) throw new CommandError(`${file}, ${body.place}: ${mistake}.`);
  }
  const contentType = isJson ? 'application/json' : 'text/plain';
  return /\.[ct]sv$/i.test(file) ? { texts, contentType, isTable: true } : { texts, contentType };
}

/** Says how the file was read, because no rule can tell every other format from lines of text. */
export function describeBodies({ texts, isTable }: Bodies): string {
  const [first = ''] = texts;
  const shown = first.length > shownCharacters ? `${first.slice(0, shownCharacters)}…` : first;
  const count = texts.length === 1 ? 'one body' : `${texts.length} bodies; the first is`;
  const warning = isTable ? 'each line of the table is a body, even a header or a part of a quoted cell; ' : '';
  return `${warning}sending ${count}: ${shown}`;
}

/** Returns undefined unless the whole text is meant as one array. */
function itemsIn(text: string, [first, second]: readonly Found[], file: string): Found[] | undefined {
  if (first === undefined || !first.text.trimStart().startsWith('[')) return undefined;
  const hasArraysOnLines = second !== undefined && jsonMistakeIn(first.text) === undefined;
  if (hasArraysOnLines) return undefined;
  const mistake = jsonMistakeIn(text);
  if (mistake !== undefined) throw new CommandError(`${file}: expected a JSON array: ${mistake}.`);
  const items: unknown[] = JSON.parse(text, keepNumbers);
  return items.map((item, index) => ({ text: JSON.stringify(item), place: `item ${index + 1}` }));
}

/** A number keeps its digits, such as an id of 64 bits. */
function keepNumbers(_name: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  return typeof value === 'number' ? rawJSON(source) : value;
}

function mistakeIn(body: string, isJson: boolean): string | undefined {
  const bytes = Buffer.byteLength(body);
  if (bytes > maxBodyBytes) return `found ${bytes} bytes, expected at most ${maxBodyBytes}`;
  const mistake = isJson ? jsonMistakeIn(body) : undefined;
  return mistake && `expected a whole JSON value on each line: ${mistake}`;
}

function jsonMistakeIn(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as SyntaxError).message;
  }
}
