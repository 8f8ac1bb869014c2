export interface HeaderLine {
  /** As it was received, without the line ending. */
  readonly text: string;
  /** In lower case. */
  readonly name: string;
  /** Without the spaces around it. */
  readonly value: string;
}

const space = 0x20;
const tab = 0x09;

/**
 * Splits the heads of HTTP/1.1 messages into their header lines. Most lines equal those of the previous message, and comparing one takes a
 * fraction of the time of checking and splitting it.
 */
export class HeaderLines {
  readonly #pattern: RegExp;
  #previous: readonly HeaderLine[] = [];

  /** Every line must match `pattern`, which has to require a colon after the name. */
  constructor(pattern: RegExp) {
    this.#pattern = pattern;
  }

  /** Returns the lines after the first one, or undefined if one does not match the pattern. `head` ends with its only empty line. */
  read(head: string): readonly HeaderLine[] | undefined {
    const lines: HeaderLine[] = [];
    for (let start = head.indexOf('\r\n') + 2; start < head.length - 2; ) {
      const end = head.indexOf('\r\n', start);
      const text = head.slice(start, end);
      const previous = this.#previous[lines.length];
      if (previous?.text === text) lines.push(previous);
      else if (this.#pattern.test(text)) lines.push(split(text));
      else return undefined;
      start = end + 2;
    }
    this.#previous = lines;
    return lines;
  }
}

/** `trim` would also remove other characters, such as the byte A0. */
function split(text: string): HeaderLine {
  const colon = text.indexOf(':');
  let start = colon + 1;
  let end = text.length;
  while (start < end && isBlank(text.charCodeAt(start))) start++;
  while (end > start && isBlank(text.charCodeAt(end - 1))) end--;
  return { text, name: text.slice(0, colon).toLowerCase(), value: text.slice(start, end) };
}

function isBlank(code: number): boolean {
  return code === space || code === tab;
}
