/** The sizes of results, for quotas. Serializing a page only to measure it would cost as much as sending it. */

const received = new WeakMap<object, number>();

/** Remembers the `Content-Length` of the response from which `result` was decoded, if it had one. */
export function recordJsonBytes(result: unknown, contentLength: unknown): void {
  if (typeof result === 'object' && result !== null && typeof contentLength === 'string') {
    received.set(result, Number(contentLength));
  }
}

/** Returns the size of a result as JSON. */
export function jsonBytesOf(result: unknown): number {
  return received.get(result as object) ?? Buffer.byteLength(JSON.stringify(result ?? null));
}
