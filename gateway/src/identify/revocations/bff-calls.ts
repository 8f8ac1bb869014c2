import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { errorFromProblem } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { HttpRequestOptions, OutgoingRequest, ResponseSink } from '@grapevine/shared/http-client/exchange.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import type { z } from 'zod';

export interface Bff {
  readonly url: string;
  readonly healthy: boolean;
  probe(request: HttpRequestOptions, sink: ResponseSink): OutgoingRequest;
}

/** A request of the gateway itself. */
export interface BffCall<Result> {
  readonly path: string;
  /** Returns the identity header. */
  readonly signIdentity: () => string;
  readonly body: object;
  readonly response: z.ZodType<Result>;
  /** The timeout for each BFF that is tried, not for the whole call. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Twice the largest page of revocations. */
const maxResponseBytes = 4 * 1024 * 1024;

/**
 * Sends a call to one BFF after another, healthy BFFs first, until a BFF serves it. The call bypasses breakers and is
 * not counted as load. Returns undefined if the BFFs that responded do not know the call: a configuration can cause
 * other services to be treated as BFFs. Throws `TOO_MANY_REVOCATIONS` or `UNAVAILABLE`.
 */
export async function callSomeBff<Result>(bffs: readonly Bff[], call: BffCall<Result>): Promise<Result | undefined> {
  let failure = 'no instance was found';
  let isUnknown = false;
  for (const bff of bffs.toSorted((a, b) => Number(b.healthy) - Number(a.healthy))) {
    try {
      const result = await callBff(bff, call);
      if (result !== undefined) return result;
      isUnknown = true;
    } catch (error) {
      if (error instanceof GrapevineError && error.code === 'TOO_MANY_REVOCATIONS') throw error;
      failure = `${bff.url}: ${error instanceof Error ? error.message : String(error)}`;
    }
  }
  if (isUnknown) return undefined;
  const cause = new Error(failure);
  throw new GrapevineError('UNAVAILABLE', 'The gateway cannot reach the cluster.', { retryAfterSeconds: 1, cause });
}

async function callBff<Result>(bff: Bff, call: BffCall<Result>): Promise<Result | undefined> {
  const { status, text } = await post(bff, call);
  const json = jsonOrUndefined(text);
  if (status === 200) return call.response.safeParse(json).data;
  const problem = errorFromProblem(json);
  if (problem !== undefined && problem.code !== 'NOT_FOUND') throw problem;
  // A proxy in front of a BFF may be busy for a moment.
  if ((status >= 500 && status !== 501) || status === 408 || status === 429) throw new Error(`status ${status}`);
  return undefined;
}

async function post(bff: Bff, call: BffCall<unknown>): Promise<{ status: number; text: string }> {
  const { path, signal, timeoutMs } = call;
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const chunks: Buffer[] = [];
  let status = 0;
  let bytes = 0;
  const headers = ['content-type', 'application/json', identityHeader, call.signIdentity()];
  const outgoing: OutgoingRequest = bff.probe(
    { method: 'POST', path, headers, body: JSON.stringify(call.body), upgrade: false },
    {
      interim: () => {},
      started: (found) => {
        status = found;
      },
      received: (chunk) => {
        bytes += chunk.length;
        if (bytes <= maxResponseBytes) chunks.push(chunk);
        else reject(new Error(`the response is larger than ${maxResponseBytes} bytes`));
      },
      ended: () => resolve(),
      upgraded: (_headers, socket) => socket.destroy(),
      failed: reject,
    },
  );
  const timer = setTimeout(() => reject(new Error(`no response within ${timeoutMs} ms`)), timeoutMs);
  const abort = (): void => reject(new Error('the gateway is stopping'));
  signal.addEventListener('abort', abort);
  try {
    await promise;
    return { status, text: Buffer.concat(chunks).toString() };
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', abort);
    outgoing.cancel();
  }
}
