import { limits } from '@grapevine/shared/contracts/limits.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { ExecutionResult } from 'graphql';

/** Bytes of JSON for one character: `\u0000`. */
const mostBytesPerCharacter = 6;

/**
 * The approximate size of a response or an event as JSON, which the cost of an operation does not show. The size is
 * measured before the result is serialized, because until then all aliases of a field share one string in memory.
 */
export class ResultSize {
  /** The size without quotes and escapes. Counting it does not read the texts. */
  readonly characters: number;
  readonly #content: unknown;
  readonly #maxBytes: number;
  #bytes: number | undefined;

  /** `maxBytes` is the limit for services. Counting stops above it. */
  constructor({ data, errors }: ExecutionResult, maxBytes: number) {
    // The path of each error repeats the aliases above its field.
    this.#content = errors === undefined ? data : [data, errors.map(({ message, path }) => ({ message, path }))];
    this.#maxBytes = maxBytes;
    this.characters = sizeOf(this.#content, maxBytes, (value) => (typeof value === 'string' ? value.length : 4));
  }

  /** The size with quotes and escapes. Counting it reads all strings, so it is slower than `characters`. */
  get bytes(): number {
    this.#bytes ??= sizeOf(this.#content, this.#maxBytes, (value) => Buffer.byteLength(JSON.stringify(value ?? null)));
    return this.#bytes;
  }

  exceeds(bytes: number): boolean {
    return this.characters > bytes || (this.characters * mostBytesPerCharacter > bytes && this.bytes > bytes);
  }
}

/** The size that a response or an event may have for one caller. */
export class ResultLimit {
  readonly bytes: number;
  readonly #name: string;

  constructor(identity: Identity, maxBytes: number) {
    const isShared = isEndUser(identity);
    this.bytes = isShared ? Math.min(maxBytes, limits.endUserResponseBytes) : maxBytes;
    this.#name = isShared ? 'the limit for end users' : 'bffWeb.maxResponseBytes';
  }

  refusal(what: 'a response' | 'an event', advice = 'Request fewer items or aliases.'): GrapevineError {
    const detail = `Expected ${what} of at most ${this.bytes} bytes (${this.#name}). ${advice}`;
    return new GrapevineError('QUERY_TOO_COMPLEX', detail);
  }
}

/** Stops counting above `most`. */
function sizeOf(data: unknown, most: number, sizeOfScalar: (value: unknown) => number): number {
  let size = 0;
  const open = [data];
  while (open.length > 0 && size <= most) {
    const value = open.pop();
    if (typeof value !== 'object' || value === null) {
      size += sizeOfScalar(value) + 1;
      continue;
    }
    size += 2;
    if (Array.isArray(value)) for (const item of value) open.push(item);
    else {
      for (const name in value) {
        size += sizeOfScalar(name) + 1;
        open.push((value as Record<string, unknown>)[name]);
      }
    }
  }
  return size;
}
