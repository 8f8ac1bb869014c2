import { isWebSocket, type UpstreamResponse } from './upstream-response.ts';

/** The most bytes and time to spend on discarding a body. Beyond these limits, a new connection costs less. */
const maxBytes = 64 * 1024;
const maxMs = 1_000;

/** Reads and discards the rest of a short body, because cancelling it would close its connection. */
export function discardBody({ body }: UpstreamResponse): void {
  if (Buffer.isBuffer(body) || isWebSocket(body)) return;
  let bytes = 0;
  const timer = setTimeout(() => body.cancel(), maxMs).unref();
  const stopTimer = (): void => clearTimeout(timer);
  const write = (chunk: Buffer): boolean => {
    bytes += chunk.length;
    if (bytes <= maxBytes) return true;
    stopTimer();
    body.cancel();
    return false;
  };
  body.pipeTo({ write, end: stopTimer, abort: stopTimer });
}
