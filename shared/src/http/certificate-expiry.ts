import { X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import type { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import { certificateWarningMs } from '../contracts/edge/certificate-warning.ts';
import { fileInventory } from '../files/file-inventory.ts';
import type { Clock } from '../ports/clock.ts';
import { exposeGauge } from '../telemetry/scraped-metrics.ts';

const certificatePattern = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** Certificates that this process shows to others, and that can change while it runs. `MutualTls` is an example. */
export interface ShownCertificates {
  readonly credentials: SecureContextOptions;
  onChange(listener: () => void): void;
}

/** When the first of the certificates in `pem` expires, in milliseconds since 1970; infinite without certificates. */
export function expiryOf(pem: string): number {
  const all = [...pem.matchAll(certificatePattern)].map(([text]) => Date.parse(new X509Certificate(text).validTo));
  return Math.min(Number.POSITIVE_INFINITY, ...all);
}

/**
 * Reports when the certificates of this process expire, as a metric and in the report of files. Logs a warning if a
 * certificate that was just read has expired, or has to be replaced. Other processes refuse an expired certificate.
 * `certificates` are named by the options that configure them, and undefined where these options are not set.
 */
export function watchCertificateExpiry(
  registry: Registry,
  certificates: Readonly<Record<string, ShownCertificates | undefined>>,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): void {
  const expiries = new Map<string, number>();
  for (const [option, shown] of Object.entries(certificates)) {
    const note = (): void => {
      // A certificate that has yet to be ordered has no expiry.
      if (shown !== undefined && shown.credentials.cert === undefined) return void expiries.delete(option);
      const expiresMs = expiryOf(String(shown?.credentials.cert ?? ''));
      expiries.set(option, expiresMs);
      fileInventory.certificateExpiries.set(option, expiresMs);
      const leftMs = expiresMs - clock.wallMs();
      if (leftMs >= certificateWarningMs(option)) return;
      const found = { option, expires: new Date(expiresMs).toISOString() };
      if (leftMs > 0) logger.warn(found, 'a certificate of this process expires soon');
      else logger.error(found, 'a certificate of this process has expired: others refuse it');
    };
    note();
    shown?.onChange(note);
  }
  exposeGauge(registry, {
    name: 'grapevine_certificate_seconds_left',
    help: 'Time until a certificate expires that this process shows to others, by the option that names it; infinite without TLS.',
    labelNames: ['option'],
    // Workers of a gateway share their files, but may read a new certificate at different times.
    aggregator: 'min',
    samples: () => expiries.entries().map(([option, expiresMs]) => [{ option }, (expiresMs - clock.wallMs()) / 1_000]),
  });
}
