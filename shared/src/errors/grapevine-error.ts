import { catalogue, type ErrorCode } from './catalogue.ts';

export interface ErrorOptions {
  /** Whole seconds after which a retry makes sense; sent as `Retry-After`. */
  readonly retryAfterSeconds?: number | undefined;
  /** Additional members for the problem document. Never secrets: these members go to the client. */
  readonly extensions?: Readonly<Record<string, unknown>>;
  readonly cause?: unknown;
}

/**
 * The only error class whose message may reach a client. Every other error becomes `INTERNAL` before it leaves the
 * process.
 */
export class GrapevineError extends Error {
  override readonly name = 'GrapevineError';
  readonly code: ErrorCode;
  readonly retryAfterSeconds: number | undefined;
  readonly extensions: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode, message: string, options: ErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryAfterSeconds = options.retryAfterSeconds;
    this.extensions = options.extensions ?? {};
  }

  get status(): number {
    return catalogue[this.code].status;
  }
}

/**
 * Converts any thrown value into a `GrapevineError`. An unexpected error becomes the `cause`, which is logged but never
 * sent.
 */
export function toGrapevineError(thrown: unknown): GrapevineError {
  if (thrown instanceof GrapevineError) return thrown;
  return new GrapevineError('INTERNAL', 'An unexpected error occurred; the log contains it under the request id.', {
    cause: thrown,
  });
}
