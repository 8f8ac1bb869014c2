/**
 * Returns the wait that a `Retry-After` header (RFC 9110) asks for, in milliseconds, but at most `longestMs`. Returns
 * undefined without a valid header.
 */
export function retryAfterMs(
  value: string | readonly string[] | undefined,
  nowMs: number,
  longestMs: number,
): number | undefined {
  if (typeof value !== 'string') return undefined;
  const waitMs = /^\s*\d+\s*$/.test(value) ? Number(value) * 1_000 : httpDateMs(value) - nowMs;
  return Number.isNaN(waitMs) ? undefined : Math.min(longestMs, Math.max(0, waitMs));
}

/** Every form of an HTTP date begins with the weekday, and is in GMT even if it does not say so. */
function httpDateMs(text: string): number {
  return /^(Mon|Tue|Wed|Thu|Fri|Sat|Sun)/.test(text) ? Date.parse(text.replace(/(?<= \d{4})$/, ' GMT')) : Number.NaN;
}
