import { parseEventStream } from '@grapevine/shared/cluster-client/event-stream.ts';
import { catalogue, type ErrorCode, isErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { errorFromProblem } from '@grapevine/shared/errors/problem.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { z } from 'zod';
import { CommandError } from './command-error.ts';
import { exitCodes } from './exit-codes.ts';
import type { Target } from './target.ts';

/**
 * Response timeout, in milliseconds. Longer than the gateway's own timeouts, so that the user sees the gateway's
 * reason.
 */
const responseTimeoutMs = 45_000;

/** Errors of a connection that was open, so that the request may have arrived. */
const closedCodes: ReadonlySet<string | undefined> = new Set(['UND_ERR_SOCKET', 'ECONNRESET']);

const graphqlResponseSchema = z.object({
  data: z.unknown().optional(),
  errors: z
    .array(z.object({ message: z.string(), extensions: z.looseObject({ code: z.string().optional() }).optional() }))
    .optional(),
});

/**
 * A client for the public APIs behind one gateway. Every failure is a `GrapevineError` or `CommandError` that includes
 * a remedy.
 */
export class GatewayClient {
  readonly #target: Target;

  constructor(target: Target) {
    this.#target = target;
  }

  /** Runs a GraphQL operation and checks its data against `schema`. */
  async graphql<T>(schema: z.ZodType<T>, query: string, variables: Readonly<Record<string, unknown>> = {}): Promise<T> {
    const response = await this.#send('/web/graphql', {
      method: 'POST',
      headers: { 'content-type': 'application/json', accept: 'application/graphql-response+json, application/json' },
      body: JSON.stringify({ query, variables }),
      signal: AbortSignal.timeout(responseTimeoutMs),
    });
    return dataOf(schema, await readJson(response));
  }

  /** Yields the results of a GraphQL subscription (server-sent events) until it completes or `signal` aborts. */
  async *subscribe<T>(
    schema: z.ZodType<T>,
    query: string,
    variables: Readonly<Record<string, unknown>>,
    signal: AbortSignal,
  ): AsyncGenerator<T, void> {
    const response = await this.#send('/web/graphql', {
      method: 'POST',
      headers: { 'content-type': 'application/json', accept: 'text/event-stream' },
      body: JSON.stringify({ query, variables }),
      signal,
    });
    if (response.body === null || !response.headers.get('content-type')?.startsWith('text/event-stream')) {
      dataOf(schema, await readJson(response));
      return;
    }
    for await (const { event, data } of parseEventStream(response.body)) {
      if (event === 'complete') return;
      if (event === 'next') yield dataOf(schema, JSON.parse(data));
    }
  }

  /** Reads from the REST API and checks the response against `schema`. */
  async get<T>(schema: z.ZodType<T>, path: string): Promise<T> {
    return this.#rest(schema, path, { headers: {} });
  }

  /** Sends JSON to the REST API and checks the response against `schema`. */
  async post<T>(
    schema: z.ZodType<T>,
    path: string,
    body: unknown,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<T> {
    return this.#rest(schema, path, {
      method: 'POST',
      headers: { ...headers, 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
  }

  /** Like `post`, but with PUT. */
  async put<T>(schema: z.ZodType<T>, path: string, body: unknown): Promise<T> {
    const headers = { 'content-type': 'application/json' };
    return this.#rest(schema, path, { method: 'PUT', headers, body: JSON.stringify(body) });
  }

  /** Like `post`, but with PATCH. */
  async patch<T>(schema: z.ZodType<T>, path: string, body: unknown): Promise<T> {
    const headers = { 'content-type': 'application/json' };
    return this.#rest(schema, path, { method: 'PATCH', headers, body: JSON.stringify(body) });
  }

  /** Deletes a resource of the REST API. */
  async delete(path: string): Promise<void> {
    const signal = AbortSignal.timeout(responseTimeoutMs);
    const response = await this.#send(path, { method: 'DELETE', headers: {}, signal });
    if (!response.ok) throw rejection(response, await readJson(response));
  }

  async #rest<T>(
    schema: z.ZodType<T>,
    path: string,
    init: RequestInit & { headers: Record<string, string> },
  ): Promise<T> {
    const response = await this.#send(path, { ...init, signal: AbortSignal.timeout(responseTimeoutMs) });
    const body = await readJson(response);
    if (!response.ok) throw rejection(response, body);
    return parseInput(schema, body, `the response of ${path}`, 'UPSTREAM_FAILED');
  }

  async #send(path: string, init: RequestInit & { headers: Record<string, string> }): Promise<Response> {
    const { url, token } = this.#target;
    try {
      const headers = { ...init.headers, authorization: `Bearer ${token}` };
      return await fetch(`${url}${path}`, { ...init, headers, redirect: 'error' });
    } catch (error) {
      if (init.signal?.aborted === true && (init.signal.reason as Error).name === 'AbortError') throw error;
      const { code } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException;
      if (init.signal?.aborted === true || closedCodes.has(code)) throw noResponse(url, error);
      throw new CommandError(
        `cannot reach the gateway at ${url} (${reasonOf(error)}); start it with \`grapevine up\`, or select another one with --url.`,
        exitCodes.unreachable,
        { cause: error },
      );
    }
  }
}

/** The error for a request that was sent, but whose response did not arrive completely. */
function noResponse(url: string, cause: unknown): CommandError {
  const message = `no complete response from the gateway at ${url} (${reasonOf(cause)}); the request may have succeeded.`;
  return new CommandError(message, exitCodes.unreachable, { cause });
}

/** `fetch` reports the reason for a failure as its cause. */
function reasonOf(error: unknown): string {
  const { cause, message } = error as Error;
  return cause instanceof Error ? cause.message : message;
}

/** Errors that say that the cluster or a part of it cannot be reached. */
const unreachableCodes: ReadonlySet<ErrorCode> = new Set([
  'UNAVAILABLE',
  'INTERNAL_AUTH_FAILED',
  'UPSTREAM_FAILED',
  'UPSTREAM_TIMEOUT',
  'OVERLOADED',
]);

/** Returns the exit code for `error`. */
export function exitCodeOf(error: GrapevineError): number {
  const isUnreachable = unreachableCodes.has(error.code);
  return isUnreachable ? exitCodes.unreachable : exitCodes.failed;
}

/** Whether a retry can succeed: true for every error except a clear rejection. */
export function isRetryable(error: unknown): boolean {
  if (error instanceof GrapevineError) return exitCodeOf(error) === exitCodes.unreachable;
  return !(error instanceof CommandError) || error.exitCode === exitCodes.unreachable;
}

async function readJson(response: Response): Promise<unknown> {
  const text = await response.text().catch((error: unknown) => {
    throw noResponse(new URL(response.url).origin, error);
  });
  try {
    return JSON.parse(text);
  } catch {
    throw new CommandError(
      `${response.url} returned status ${response.status} and a body that is not JSON; is it a Grapevine gateway?`,
    );
  }
}

function dataOf<T>(schema: z.ZodType<T>, responseBody: unknown): T {
  const problem = errorFromProblem(responseBody);
  if (problem !== undefined) throw withRemedy(problem);
  const { data, errors } = parseInput(
    graphqlResponseSchema,
    responseBody,
    'the response of the web API',
    'UPSTREAM_FAILED',
  );
  const [error] = errors ?? [];
  if (error !== undefined) {
    const code = error.extensions?.code;
    throw withRemedy(new GrapevineError(isErrorCode(code) ? code : 'UPSTREAM_FAILED', error.message));
  }
  return parseInput(schema, data, 'the response of the web API', 'UPSTREAM_FAILED');
}

/** Errors of services carry the code of the catalogue in their details. */
const serviceErrorSchema = z.object({
  details: z.tuple([z.object({ debug: z.object({ code: z.string(), message: z.string() }) })]).rest(z.unknown()),
});

function serviceError(responseBody: unknown): GrapevineError | undefined {
  const { code, message } = serviceErrorSchema.safeParse(responseBody).data?.details[0].debug ?? {};
  return isErrorCode(code) && message !== undefined ? new GrapevineError(code, message) : undefined;
}

function rejection(response: Response, responseBody: unknown): Error {
  const retryAfter = response.headers.get('retry-after') ?? undefined;
  const problem = errorFromProblem(responseBody, retryAfter) ?? serviceError(responseBody);
  return problem === undefined
    ? new CommandError(`the gateway returned status ${response.status}.`)
    : withRemedy(problem);
}

/**
 * Replaces the catalogue's remedies that are meant for programs, because they mention headers that a terminal does not
 * show.
 */
const remedies: Partial<Record<ErrorCode, string>> = {
  INVALID_ARGUMENT: '',
  SCHEMA_INVALID: '',
  SCHEMA_INCOMPATIBLE: ' Add --force to set the schema all the same.',
  SCHEMA_MISMATCH: ' `grapevine schema get TOPIC` prints the schema.',
  RATE_LIMITED: ' Try again in a moment.',
  OVERLOADED: ' Try again in a moment.',
  UNAVAILABLE: ' Try again in a moment.',
  UPSTREAM_FAILED: ' Try again in a moment.',
  UPSTREAM_TIMEOUT: ' Try again in a moment.',
};

/** Returns the server's error with a remedy for the user added to its message. */
function withRemedy(error: GrapevineError): GrapevineError {
  const remedy = remedies[error.code] ?? ` ${catalogue[error.code].remedy}`;
  return new GrapevineError(error.code, `${error.message}${remedy}`, { cause: error });
}
