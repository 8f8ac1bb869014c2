import type { ServerResponse } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { RequestHandler } from 'express';

/**
 * Limit for all request bodies in memory, according to their `Content-Length`: twice the default queue, or a dozen
 * requests of maximum size. A body counts until its response has ended. It takes more memory once it is parsed.
 */
const maxBytes = 64 * 1024 * 1024;

/** Limits the memory for the bodies of publishes. */
export class BodyBudget {
  #open = 0;

  /** Counts a body until its response has ended. Throws `OVERLOADED` if all bodies together would exceed the limit. */
  admit(bytes: number, response: ServerResponse): void {
    if (this.#open + bytes > maxBytes) {
      const detail = `Requests in progress have ${this.#open} bytes; ${bytes} more would exceed the limit of ${maxBytes}.`;
      throw new GrapevineError('OVERLOADED', detail, { retryAfterSeconds: 1 });
    }
    this.#open += bytes;
    response.once('close', () => {
      this.#open -= bytes;
    });
  }
}

/** Admits requests before their bodies are read. A request without a length counts as `largestBytes`, the maximum that is read. */
export function admitBodies(budget: BodyBudget, largestBytes: number): RequestHandler {
  return (request, response, next) => {
    const length = Number(request.get('content-length') ?? largestBytes);
    // A later step rejects bodies that are too long without reading them.
    budget.admit(Math.min(length, largestBytes), response);
    next();
  };
}
