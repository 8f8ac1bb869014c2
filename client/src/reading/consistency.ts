/**
 * A consistency token says how many entries of each origin a response covered: version u8, count u16, then per origin
 * 16 bytes and a 48-bit size, sorted by origin, in base64url. This client combines the tokens of responses that
 * overlap, so that later reads include all of them.
 */
const version = 1;
const headerBytes = 3;
const originBytes = 16;
const recordBytes = originBytes + 6;

/**
 * The most subscriptions whose latest tokens are kept separately. Without a limit, ended subscriptions would keep using
 * memory.
 */
const maxApart = 100;

/**
 * The length in characters (68 origins) at which `#written` becomes `#writtenBefore` and starts again. The two combined
 * are at most twice as long, which is well below what servers accept.
 */
const writtenLength = 2_000;

/** Everything that a client has written and read. */
export class Coverage {
  #token: string | undefined;
  /**
   * The tokens of the latest writes, and of the writes before them. Nodes come and go, so still earlier tokens are
   * dropped.
   */
  #written: string | undefined;
  #writtenBefore: string | undefined;
  /**
   * The latest token per subscription, not yet combined. Combining the token of every message would take longer than
   * everything else that is done with the message.
   */
  readonly #latest = new Map<object, string>();
  /**
   * The entries that reads no longer wait for. This token is kept, because the tokens of open subscriptions still
   * include these entries.
   */
  #abandoned: string | undefined;

  /** A read with this token includes everything that the client has written and read. Undefined at the beginning. */
  get token(): string | undefined {
    for (const token of this.#latest.values()) this.add(token);
    this.#latest.clear();
    if (this.#token !== undefined && this.#abandoned !== undefined) this.#token = beyond(this.#token, this.#abandoned);
    return this.#token;
  }

  /**
   * Covers only the client's own writes. The full token includes the latest entries of all nodes, so with that token a
   * conditional publish would often have to wait for a node that has just failed.
   */
  get written(): string | undefined {
    const token = this.#written && combineTokens(this.#writtenBefore, this.#written);
    return token && this.#abandoned ? beyond(token, this.#abandoned) : token;
  }

  /** Adds the token of a write. */
  wrote(token: string): void {
    const all = combineTokens(this.#written, token);
    if (all.length > writtenLength) this.#writtenBefore = this.#written;
    this.#written = all.length > writtenLength ? token : all;
    this.add(token);
  }

  /** Leaves what `token` covers out of all later tokens. Returns false if all of it is left out already. */
  abandon(token: string): boolean {
    const before = this.#abandoned;
    this.#abandoned = combineTokens(before, token);
    return this.#abandoned !== before;
  }

  /**
   * Adds the token of a response. Pass the request's token as `required` if the response covers it: the new token can
   * then replace the client's token. Otherwise the two are combined, which makes the token longer.
   */
  add(token: string, required?: string): void {
    this.#token = required === this.#token ? token : combineTokens(this.#token, token);
  }

  /** Adds a token of a subscription, which covers the earlier tokens of the same subscription. */
  advance(subscription: object, token: string): void {
    if (this.#latest.size === maxApart && !this.#latest.has(subscription)) void this.token;
    this.#latest.set(subscription, token);
  }
}

/**
 * A token that covers what `a` and `b` cover. An unknown format is not combined: then the newer token, `b`, is
 * returned.
 */
export function combineTokens(a: string | undefined, b: string): string {
  if (a === undefined || a === b) return b;
  const merged = sizesOf(a);
  const newer = sizesOf(b);
  if (merged === undefined || newer === undefined) return b;
  for (const [origin, size] of newer) if (size > (merged.get(origin) ?? '')) merged.set(origin, size);
  return encode(merged);
}

/**
 * Whether a string from the application is a complete, valid token. An invalid token in `Coverage` would make all reads
 * fail.
 */
export function isToken(text: string): boolean {
  return encode(sizesOf(text) ?? new Map()) === text;
}

/** A token that covers entry `seq` of a log, and all earlier entries. `origin` is in hex. */
export function tokenOfEntry(origin: string, seq: number): string {
  const bytesOfHex = (hex: string): string =>
    hex.replace(/../g, (pair) => String.fromCharCode(Number.parseInt(pair, 16)));
  return encode(new Map([[bytesOfHex(origin), bytesOfHex((seq + 1).toString(16).padStart(12, '0'))]]));
}

/** A token with the origins of which `token` covers more than `other`; undefined if there are none. */
function beyond(token: string, other: string): string | undefined {
  const sizes = sizesOf(token);
  const others = sizesOf(other);
  if (sizes === undefined || others === undefined) return token === other ? undefined : token;
  const larger = [...sizes].filter(([origin, size]) => size > (others.get(origin) ?? ''));
  return larger.length === 0 ? undefined : encode(new Map(larger));
}

/** Sizes by origin, both as text of fixed length, which sorts like the numbers. */
function sizesOf(token: string): Map<string, string> | undefined {
  let bytes: string;
  try {
    bytes = atob(token.replaceAll('-', '+').replaceAll('_', '/'));
  } catch {
    return undefined;
  }
  if (bytes.charCodeAt(0) !== version) return undefined;
  const sizes = new Map<string, string>();
  for (let at = headerBytes; at + recordBytes <= bytes.length; at += recordBytes) {
    sizes.set(bytes.slice(at, at + originBytes), bytes.slice(at + originBytes, at + recordBytes));
  }
  return sizes;
}

function encode(sizes: ReadonlyMap<string, string>): string {
  const records = [...sizes].sort(([a], [b]) => (a < b ? -1 : 1)).map(([origin, size]) => origin + size);
  const header = String.fromCharCode(version, records.length >> 8, records.length & 0xff);
  return btoa(header + records.join(''))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replaceAll('=', '');
}

/** The header that carries the consistency token, in requests and in responses. */
export const consistencyHeader = 'grapevine-consistency';

/** Returns the headers of a call for which a node must have everything that `token` covers. */
export function requiring(token: string | undefined): Record<string, string> {
  return token === undefined ? {} : { [consistencyHeader]: token };
}
