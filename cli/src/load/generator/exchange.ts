import { z } from 'zod';

/** One request, and the check of its response. */
export interface Exchange {
  /** The kind of request, such as `mobile publish`. The report has one line per kind. */
  readonly name: string;
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  /**
   * Processes the response. Returns an error code if the response is not as expected: the API's code, or `HTTP_` and
   * the status.
   */
  judge(status: number, body: string): string | undefined;
}

/** The outcome of one request. */
export interface ExchangeOutcome {
  readonly name: string;
  /** Since the request was due (open loop) or sent (closed loop), in milliseconds. */
  readonly latencyMs: number;
  /** When the request ended, by the monotonic clock, in milliseconds. */
  readonly endedMs: number;
  /** The error code; undefined on success. */
  readonly failure: string | undefined;
  /** The explanation in the response of a failed request. */
  readonly detail?: string;
}

/**
 * Sends requests in an open or a closed loop. Resolves after the duration or when `signal` aborts, once all its
 * requests have ended.
 */
export type Generator = (
  next: () => Exchange,
  onOutcome: (outcome: ExchangeOutcome) => void,
  signal: AbortSignal,
) => Promise<void>;

/** Timeout of a request, in milliseconds: longer than the gateway's own, so that the gateway's error is recorded. */
export const responseTimeoutMs = 35_000;

/** The error code of a response, if any. A response that cannot be decoded is an error too. */
export function judged(exchange: Exchange, status: number, body: string): string | undefined {
  try {
    return exchange.judge(status, body);
  } catch {
    return 'UNEXPECTED_ANSWER';
  }
}

const problemSchema = z.object({ code: z.string(), detail: z.string().default('') });
const errorsSchema = z.object({
  errors: z.array(z.object({ message: z.string(), extensions: z.object({ code: z.string() }) })),
});

/**
 * The error in a problem document or a GraphQL response. If the response has no error code, the code is `HTTP_` and the
 * status.
 */
export function errorIn(status: number, body: string): { readonly code: string; readonly detail: string } {
  const unknown = { code: `HTTP_${status}`, detail: '' };
  try {
    const response: unknown = JSON.parse(body);
    const problem = problemSchema.safeParse(response).data;
    if (problem !== undefined) return problem;
    const error = errorsSchema.safeParse(response).data?.errors[0];
    return error === undefined ? unknown : { code: error.extensions.code, detail: error.message };
  } catch {
    return unknown;
  }
}
