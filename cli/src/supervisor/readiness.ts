import { setTimeout as delay } from 'node:timers/promises';
import { errorFromProblem } from '@grapevine/shared/contracts/problem.ts';
import { connectionError } from '@grapevine/shared/http/connection-error.ts';
import type { PeerFetch } from '@grapevine/shared/http-client/peer-fetch.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';

/** Interval of readiness requests, in milliseconds: a fraction of a start, and cheap for both sides. */
const intervalMs = 50;
/** Timeout of one request, in milliseconds. A process that is busy starting may exceed it. */
const responseTimeoutMs = 1_000;

/**
 * Requests `url` until it returns 200. Rejects only when `signal` aborts. `onUnready` receives the reason of every
 * failed request as text.
 */
export async function waitUntilReady(
  url: string,
  signal: AbortSignal,
  fetch: PeerFetch,
  onUnready: (reason: string) => void,
): Promise<void> {
  for (;;) {
    const reason = await unreadyReason(url, signal, fetch);
    if (reason === undefined) return;
    onUnready(reason);
    await delay(intervalMs, undefined, { signal });
  }
}

async function unreadyReason(url: string, signal: AbortSignal, fetch: PeerFetch): Promise<string | undefined> {
  try {
    const response = await fetch(url, {
      // No keep-alive, because a service that stops waits some seconds for callers with open connections.
      headers: { connection: 'close' },
      signal: AbortSignal.any([signal, AbortSignal.timeout(responseTimeoutMs)]),
    });
    const text = await response.text();
    if (response.status === 200) return undefined;
    const detail = errorFromProblem(jsonOrUndefined(text))?.message ?? text.slice(0, 200);
    return `${url} returns ${response.status}: ${detail}`;
  } catch (error) {
    signal.throwIfAborted();
    return `${url} does not respond (${connectionError(error as Error).message})`;
  }
}
