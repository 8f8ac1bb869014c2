/**
 * Characters that control a terminal: C0 and C1 controls except tab and line feed, Unicode's line separators, and marks
 * that change the direction of text.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: finding them is the purpose.
const controls = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/**
 * Escapes control characters in text from other people, so that it cannot move the cursor or change colours. Keeps line
 * breaks.
 */
export function printable(text: string): string {
  return text.replace(controls, escaped);
}

/** Like `printable`, for text inside a line: the text cannot begin a new line. */
export function printableLine(text: string): string {
  return printable(text).replaceAll('\n', escaped);
}

/**
 * Like `printable`, for text that ends a line. The text's additional lines are indented, so that they cannot pass for
 * other output.
 */
export function printableBlock(text: string): string {
  return printable(text).replace(/\n(?=.)/g, '\n    ');
}

/** Returns JSON without control characters. It parses to the same value. */
export function printableJson(value: unknown, indentation?: number): string {
  return printable(JSON.stringify(value, undefined, indentation));
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
