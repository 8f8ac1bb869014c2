import type { X509Certificate } from 'node:crypto';

type Validity = Pick<X509Certificate, 'validFromDate' | 'validToDate'>;

/** The time in which a certificate should be renewed, in milliseconds since 1970. */
export interface RenewalWindow {
  readonly startMs: number;
  readonly endMs: number;
}

/**
 * Points in a certificate's lifetime, as fractions of it. By default, a certificate is renewed between `start` and
 * `end`, because authorities recommend a renewal by the time that a third is left. An authority may suggest a later
 * time, but `latest` caps that time, which leaves time for retries before the renewal is reported as `overdue`.
 */
const shares = { start: 0.6, end: 2 / 3, latest: 3 / 4, overdue: 5 / 6 };

export function lifetimeMs({ validFromDate, validToDate }: Validity): number {
  return validToDate.getTime() - validFromDate.getTime();
}

/** Returns when to renew a certificate. `jitter`, from 0 to 1, chooses the moment within the window. */
export function dueMs(certificate: Validity, suggested: RenewalWindow | undefined, jitter: number): number {
  const startMs = suggested?.startMs ?? timeAt(certificate, shares.start);
  const endMs = suggested?.endMs ?? timeAt(certificate, shares.end);
  return Math.min(startMs + jitter * (endMs - startMs), timeAt(certificate, shares.latest));
}

/** A certificate that has expired is treated as missing. */
export function stateAt(certificate: Validity | undefined, nowMs: number): 'valid' | 'overdue' | 'missing' {
  if (certificate === undefined || nowMs > certificate.validToDate.getTime()) return 'missing';
  return nowMs > timeAt(certificate, shares.overdue) ? 'overdue' : 'valid';
}

function timeAt(certificate: Validity, share: number): number {
  return certificate.validFromDate.getTime() + share * lifetimeMs(certificate);
}
