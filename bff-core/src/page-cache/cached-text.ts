import type { CompressedCopies } from './compressed-copies.ts';

/** The JSON of a response. It has `copies` if other requests get the same text. */
export interface SerializedBody {
  readonly text: string;
  readonly copies?: CompressedCopies;
}

/** The JSON of a cached response, in which a later consistency token can replace that of its page. */
export class CachedText {
  readonly #original: SerializedBody;
  /** The text around the tokens. Undefined if their places are not certain. */
  readonly #parts: readonly string[] | undefined;

  /** `shownTokens` has one item for each member of the JSON that is the token of a page. */
  constructor(text: string, shownTokens: readonly string[]) {
    this.#original = { text, copies: new Map() };
    this.#parts = partsAround(shownTokens, text);
  }

  get takesToken(): boolean {
    return this.#parts !== undefined;
  }

  /** Pass `laterToken` only if the text `takesToken`. */
  serialized(laterToken?: string): SerializedBody {
    if (laterToken === undefined || this.#parts === undefined || this.#parts.length === 1) return this.#original;
    return { text: this.#parts.join(`"${laterToken}"`) };
  }
}

function partsAround(tokens: readonly string[], text: string): string[] | undefined {
  const [first] = tokens;
  if (first === undefined) return [text];
  // A search for each of several tokens would take too long in a query with hundreds of pages.
  if (tokens.some((token) => token !== first)) return undefined;
  const parts = text.split(`"${first}"`);
  // A message can contain the token of its page, and must not be changed.
  return parts.length === tokens.length + 1 ? parts : undefined;
}
