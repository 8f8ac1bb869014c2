import { CompressedCopies } from './compressed-copies.ts';

/**
 * The JSON of a response. It has `copies`, the compressed forms of its start, if other requests get a text with the
 * same start.
 */
export interface SerializedBody {
  readonly text: string;
  readonly copies?: CompressedCopies;
}

/** Characters after a token that may be sent uncompressed. Pages of the library and of REST have fewer than ten. */
const maxEndLength = 256;

/** The JSON text of a cached response, in which a later consistency token can replace the token of its page. */
export class CachedText {
  readonly #text: string;
  readonly #copies: CompressedCopies;
  /** The text around the tokens. Undefined if the positions of the tokens are not certain. */
  readonly #parts: readonly string[] | undefined;
  /**
   * Whether the text has one token near its end. The compressed copies then stop before the token, and so serve every
   * token.
   */
  readonly #endsWithToken: boolean;

  /** `shownTokens` has one item for each member of the JSON that is the token of a page. */
  constructor(text: string, shownTokens: readonly string[]) {
    this.#text = text;
    this.#parts = partsAround(shownTokens, text);
    const [start = '', end, further] = this.#parts ?? [];
    this.#endsWithToken = end !== undefined && further === undefined && end.length <= maxEndLength;
    // GraphQL can add `extensions` before the last brace.
    this.#copies = new CompressedCopies(this.#endsWithToken ? start.length : text.length - 1);
  }

  get takesToken(): boolean {
    return this.#parts !== undefined;
  }

  /** Pass `laterToken` only if the text `takesToken`. */
  serialized(laterToken?: string): SerializedBody {
    const copies = this.#copies;
    if (laterToken === undefined || this.#parts === undefined || this.#parts.length === 1) {
      return { text: this.#text, copies };
    }
    const text = this.#parts.join(`"${laterToken}"`);
    return this.#endsWithToken ? { text, copies } : { text };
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
