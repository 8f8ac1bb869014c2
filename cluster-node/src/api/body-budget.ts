import type { ServerResponse } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/**
 * Limit for all request bodies in memory, according to their `Content-Length`: twice the default queue, or a dozen
 * requests of maximum size. A body counts until its response has ended. It takes more memory once it is parsed.
 */
const maxBytes = 64 * 1024 * 1024;

/** Limits the memory for request bodies with messages. */
export class BodyBudget {
  #open = 0;

  /** Counts a body until its response has ended. Throws `OVERLOADED` if all bodies together would exceed the limit. */
  admit(bytes: number, response: ServerResponse): void {
    if (this.#open + bytes > maxBytes) {
      const detail = `Requests in progress have ${this.#open} bytes; ${bytes} more would exceed the limit of ${maxBytes}.`;
      throw new GrapevineError('OVERLOADED', detail, { retryAfterSeconds: 1 });
    }
    this.#open += bytes;
    response.on('close', () => {
      this.#open -= bytes;
    });
  }
}
