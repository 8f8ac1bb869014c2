import { type ErrorCode, errorFrom, GrapevineError } from '../client-error.ts';
import { descriptionOf } from '../thrown.ts';
import { responseText, type TextSource } from './response-text.ts';
import { briefMs, throwIfAborted } from './retry.ts';
import { checkMs } from './waking.ts';

/**
 * Longest wait for a response or for its next part, in milliseconds: above the gateway's own limit, so that its reason
 * is seen.
 */
export const defaultTimeoutMs = 35_000;

/** A brief attempt gets more time for its upload, at the speed of a poor mobile network. */
const uploadCharactersPerMs = 16;

/** What web servers respond to a path that they do not pass on: an error, or the page of a single-page application. */
const unroutedStatuses = [200, 403, 404, 405];
/**
 * The gateway's message for such a path. The error code alone is ambiguous, because a missing message is `NOT_FOUND`
 * too.
 */
const noRoute = 'No route has this path.';
const routeHint = 'Check that the gateway and each proxy in front of it have a route for this path.';

export interface JsonRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  /** JSON text. */
  readonly body?: string | undefined;
  readonly credentials?: 'include';
}

/** The part of `fetch` that the library may use. The package for Node implements no more. */
export type Fetch = (url: string, init: FetchInit) => Promise<FetchResponse>;

export interface FetchInit extends Omit<JsonRequest, 'url'> {
  readonly signal: AbortSignal;
}

export interface FetchResponse extends Pick<Response, 'ok' | 'status'>, TextSource {
  readonly headers: Pick<Headers, 'get'>;
}

export interface RequestOptions {
  readonly signal?: AbortSignal | undefined;
  /** Longest wait for a response or for its next part, in milliseconds. */
  readonly timeoutMs?: number;
  /** Whether the response must begin within `briefMs`. Only requests that are repeated have this member. */
  readonly isBrief?: boolean;
  /** Whether a response that has begun is received completely in spite of `signal`. */
  readonly finishesResponse?: boolean;
  /** Until the response begins, this set has a function that makes the request time out at once. */
  readonly unanswered?: Set<() => void> | undefined;
  /**
   * Whether this API has responded before. A proxy's 404 is then an outage, and no mistake in its routes: proxies such
   * as Traefik lose their route while the gateway restarts.
   */
  readonly isRouted?: boolean;
  /** Is called with each response as soon as it begins. */
  readonly onResponse?: (response: FetchResponse) => void;
}

export type TransportFailure = 'no response' | 'timeout' | 'incomplete response' | 'no JSON' | 'no error code';

interface Exchange {
  readonly url: string;
  readonly response: FetchResponse | undefined;
  readonly isRouted?: boolean | undefined;
  readonly cause?: unknown;
}

/** A request got no complete response from a Grapevine API. Its `cause` is the platform's error, if there was one. */
export class TransportError extends GrapevineError {
  readonly failure: TransportFailure;
  readonly url: string;
  /** Undefined if no response has begun. */
  readonly status: number | undefined;

  constructor(failure: TransportFailure, message: string, { url, response, isRouted, cause }: Exchange) {
    const isComplete = response !== undefined && (failure === 'no JSON' || failure === 'no error code');
    super(
      isComplete ? codeOf(response.status, isRouted) : 'CONNECTION_FAILED',
      message,
      response && retryAfterOf(response),
    );
    this.failure = failure;
    this.url = url;
    this.status = response?.status;
    this.cause = cause;
  }
}

/** Whether the gateway, an API or a proxy in front of them refused a request for its size. */
export function isTooLarge(error: unknown): error is GrapevineError {
  if (error instanceof TransportError) return error.status === 413;
  return error instanceof GrapevineError && error.code === 'PAYLOAD_TOO_LARGE';
}

/**
 * Sends one request and returns the JSON of its response; undefined for status 204. Throws `GrapevineError` for an
 * error status, and the reason of `signal` when that is aborted.
 */
export async function sendJson(
  fetch: Fetch,
  { url, ...request }: JsonRequest,
  { signal, timeoutMs = defaultTimeoutMs, isBrief, finishesResponse, unanswered, isRouted, onResponse }: RequestOptions,
): Promise<unknown> {
  throwIfAborted(signal);
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  signal?.addEventListener('abort', abort);
  const uploadMs = Math.round((request.body?.length ?? 0) / uploadCharactersPerMs);
  let limitMs = isBrief ? Math.min(timeoutMs, briefMs + uploadMs) : timeoutMs;
  let timer = setTimeout(abort, limitMs);
  const onProgress = (): void => {
    clearTimeout(timer);
    limitMs = timeoutMs;
    timer = setTimeout(abort, limitMs);
  };
  const giveUp = (): void => {
    limitMs = checkMs;
    abort();
  };
  unanswered?.add(giveUp);
  let response: FetchResponse | undefined;
  let text: string;
  try {
    response = await fetch(url, { ...request, signal: controller.signal });
    unanswered?.delete(giveUp);
    onResponse?.(response);
    onProgress();
    if (finishesResponse) signal?.removeEventListener('abort', abort);
    text = await responseText(response, onProgress);
  } catch (error) {
    throwIfAborted(signal);
    // The application's own `fetch` can end retries in this way.
    if (error instanceof GrapevineError) throw error;
    const exchange = { url, response, cause: error };
    if (controller.signal.aborted) {
      throw new TransportError('timeout', `No response from ${url} within ${limitMs / 1_000} s.`, exchange);
    }
    const message = `No response from ${url}: ${descriptionOf(error)}`;
    if (response !== undefined) throw new TransportError('incomplete response', message, exchange);
    throw new TransportError('no response', withCorsHint(message, url), exchange);
  } finally {
    unanswered?.delete(giveUp);
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
  }
  return response.status === 204 ? undefined : resultOf({ url, response, isRouted }, text);
}

function resultOf(exchange: Exchange & { readonly response: FetchResponse }, text: string): unknown {
  const { url, response } = exchange;
  const { ok, status } = response;
  const hint = unroutedStatuses.includes(status) ? ` ${routeHint}` : '';
  let result: { readonly errors?: readonly unknown[] } | null;
  try {
    result = JSON.parse(text);
  } catch {
    const target = response.headers.get('location');
    const advice = target ? ` It redirects to ${target}.` : hint;
    const message = `${url} responded with status ${status} and without JSON.${advice}`;
    throw new TransportError('no JSON', message, exchange);
  }
  if (ok) return result;
  const graphqlError = result?.errors?.[0];
  const description = `${url} responded with status ${status}.`;
  const error = errorFrom(
    graphqlError ?? result,
    description,
    graphqlError ? codeOf(status) : '',
    retryAfterOf(response),
  );
  if (error.code === '') throw new TransportError('no error code', error.message + hint, exchange);
  throw error.message === noRoute ? new GrapevineError(error.code, description + hint) : error;
}

/** Browsers do not tell a page whether CORS or the network has failed a request. Other platforms have no origin. */
function withCorsHint(message: string, url: string): string {
  const { origin } = globalThis;
  if (origin === undefined || url.startsWith(`${origin}/`) || globalThis.navigator?.onLine === false) return message;
  return `${message.replace(/\.$/, '')}. If the gateway is running, check that gateway.cors.origins has ${origin}.`;
}

/**
 * The error code for a response that has none. Such a response comes not from the gateway, but from something in front
 * of the gateway, or from a wrong address.
 */
function codeOf(status: number, isRouted?: boolean): ErrorCode {
  if (status === 404) return isRouted ? 'UPSTREAM_FAILED' : 'NOT_FOUND';
  return status >= 400 && status < 500 && status !== 408 && status !== 429 ? 'BAD_REQUEST' : 'UPSTREAM_FAILED';
}

function retryAfterOf(response: FetchResponse): number | undefined {
  const seconds = Number.parseInt(response.headers.get('retry-after') ?? '', 10);
  return Number.isNaN(seconds) ? undefined : seconds;
}
