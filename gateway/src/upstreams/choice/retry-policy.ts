import { headerIndex } from '../../http/header-index.ts';
import type { ExchangeOptions } from '../engines/exchange.ts';
import { RequestNotSent } from '../engines/failures.ts';
import { StreamedBody } from '../engines/request-body.ts';

/** Methods that can be repeated without changing the effect (RFC 9110 section 9.2.2). */
const idempotentMethods = new Set(['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE']);
/** Statuses that are caused by the instance and not by the request. */
const transientStatuses = new Set([502, 503, 504]);

/** Where to retry: not at all, only at another instance, or at any instance. */
export type RetryTarget = 'none' | 'other-instance' | 'any-instance';

/**
 * Returns where a failed request may be retried. Requests that never reached an instance may always be retried. Other
 * requests must be idempotent, by their method or by an `Idempotency-Key`. A streamed body cannot be read twice.
 */
export function retryTargetAfter(
  outcome: { readonly error: unknown } | { readonly status: number },
  options: ExchangeOptions,
): RetryTarget {
  const { body } = options;
  if (body instanceof StreamedBody && !body.isUnused) return 'none';
  if ('error' in outcome && outcome.error instanceof RequestNotSent) return outcome.error.retryTarget;
  if (body instanceof StreamedBody || !isIdempotent(options)) return 'none';
  if ('status' in outcome) return transientStatuses.has(outcome.status) ? 'other-instance' : 'none';
  const { code } = outcome.error as { readonly code?: unknown };
  // A broken connection says little about the process behind it, but a timeout does.
  if (code === 'UPSTREAM_FAILED') return 'any-instance';
  return code === 'UPSTREAM_TIMEOUT' ? 'other-instance' : 'none';
}

export function isIdempotent({ method, headers }: ExchangeOptions): boolean {
  return idempotentMethods.has(method) || headerIndex(headers, 'idempotency-key') !== -1;
}
