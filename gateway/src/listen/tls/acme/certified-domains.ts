import type { AcmeConfig } from '@grapevine/shared/config/gateway/edge-tls-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import { type Account, accountKeyFileOf, openAccount } from './account.ts';
import { AutomaticCertificate, type CertificatePorts } from './automatic-certificate.ts';
import { CertificateStore, certificateFileOf, inheritCertificate } from './certificate-store.ts';

/** New domains begin one after the other, because authorities limit the requests per second. */
const staggerMs = 1_000;

/**
 * The domains for which a gateway keeps certificates. Each domain is ordered separately, so no domain can hold up
 * another.
 */
export interface CertifiedDomains extends Disposable {
  /** Identifies the account in the responses to challenges. */
  readonly thumbprint: string;
  readonly certificates: ReadonlyMap<string, AutomaticCertificate>;
  /** Keeps the certificates of these domains valid from now on, and of no other domains. */
  keep(domains: readonly string[]): void;
}

/** Begins without domains. Creates the files that are missing, and throws `CONFIG_INVALID` if they cannot be used. */
export async function openCertifiedDomains(config: AcmeConfig, ports: CertificatePorts): Promise<CertifiedDomains> {
  const certificates = new Map<string, AutomaticCertificate>();
  const store = new CertificateStore(certificateFileOf(config), config.domains);
  const account = await openFiles(config, store);
  if (account.keyProblem !== undefined) {
    ports.logger.error({ reason: account.keyProblem }, 'the account key cannot order or renew certificates');
  }
  return {
    thumbprint: account.thumbprint,
    certificates,
    keep(domains) {
      store.domains = domains;
      const wanted = new Set(domains);
      for (const [domain, certificate] of certificates) {
        if (wanted.has(domain)) continue;
        certificate[Symbol.dispose]();
        certificates.delete(domain);
      }
      for (const [i, domain] of [...wanted.difference(certificates)].entries()) {
        certificates.set(domain, new AutomaticCertificate(domain, account, store, ports, i * staggerMs));
      }
    },
    [Symbol.dispose]() {
      for (const certificate of certificates.values()) certificate[Symbol.dispose]();
    },
  };
}

async function openFiles(config: AcmeConfig, store: CertificateStore): Promise<Account> {
  try {
    await inheritCertificate(config);
    await store.open();
    return await openAccount(config);
  } catch (cause) {
    const files = `the account of ${accountKeyFileOf(config)} and the directory ${config.folder}`;
    const detail = `gateway.tls.acme: cannot use ${files}: ${(cause as Error).message}`;
    throw new GrapevineError('CONFIG_INVALID', detail, { cause });
  }
}

export function exposeCertificates(metrics: Registry, certificates: CertifiedDomains['certificates']): void {
  exposeGauge(metrics, {
    name: 'grapevine_certificate_failed_orders',
    help: 'Orders of a certificate by ACME that have failed in a row, for the domain with the most.',
    samples: () => [[{}, Math.max(0, ...certificates.values().map(({ failures }) => failures))]],
  });
  const overdue = () => [...certificates.values()].filter(({ state }) => state === 'overdue' || state === 'missing');
  exposeGauge(metrics, {
    name: 'grapevine_certificate_overdue_domains',
    help: 'Domains whose automatic certificate is overdue for renewal, or missing.',
    samples: () => [[{}, overdue().length]],
  });
  exposeGauge(metrics, {
    name: 'grapevine_certificate_state',
    help: '1 for the state of the automatic certificate of each domain: valid, failing, overdue or missing.',
    labelNames: ['domain', 'state'],
    samples: () => [...certificates].flatMap(([domain, { state }]) => (state ? [[{ domain, state }, 1] as const] : [])),
  });
}
