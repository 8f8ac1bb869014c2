/**
 * Returns how long before its end a certificate is a problem, in milliseconds, by the option that names the
 * certificate. That is two weeks, as in the alert. The time is 0 for an automatic certificate, which may not even last
 * two weeks, and whose gateway reports an overdue renewal itself.
 */
export function certificateWarningMs(option: string): number {
  return option === 'gateway.tls.acme' ? 0 : 14 * 86_400_000;
}
