import { createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readFile, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import type { AcmeConfig } from '@grapevine/shared/config/gateway/edge-tls-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { decodePem, newPrivateKey, requireKeyPair } from '@grapevine/shared/http/pem.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { calculateJwkThumbprint } from 'jose';
import type { Logger } from 'pino';

const checkEveryMs = 3_600_000;
/** Let's Encrypt allows five failed challenges an hour for each name and account. This makes at most three. */
const retries = { firstMs: 15 * 60_000, maxMs: 6 * 3_600_000 };

export interface CertificatePorts {
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The file with the key and the chain. It is empty until the first order. A test authority gets its own. */
export function certificateFileOf({ folder, directory }: AcmeConfig): string {
  return join(folder, `${new URL(directory).hostname}.pem`);
}

/** Orders a certificate whenever one is due, and stores it. The processes that show it watch its file. */
export class AutomaticCertificate implements Disposable {
  /** Identifies the account's key (RFC 7638). */
  readonly thumbprint: string;
  /** Orders that have failed in a row. */
  failures = 0;
  readonly #config: AcmeConfig;
  readonly #accountKey: string;
  readonly #ports: CertificatePorts;
  #timer: Timer | undefined;
  #isStopped = false;

  private constructor(config: AcmeConfig, accountKey: string, thumbprint: string, ports: CertificatePorts) {
    this.thumbprint = thumbprint;
    this.#config = config;
    this.#accountKey = accountKey;
    this.#ports = ports;
  }

  /** Creates the files that are missing. Throws `CONFIG_INVALID` if they cannot be used. */
  static async open(config: AcmeConfig, ports: CertificatePorts): Promise<AutomaticCertificate> {
    const path = config.accountKeyFile ?? join(config.folder, 'account.key');
    try {
      await mkdir(config.folder, { recursive: true, mode: 0o700 });
      await appendFile(certificateFileOf(config), '', { mode: 0o600 });
      // A damaged file would prevent the start.
      if ((await storedCertificate(config)) === undefined) await truncate(certificateFileOf(config));
      if (config.accountKeyFile === undefined && !existsSync(path)) await writePrivateFile(path, newPrivateKey());
      const key = createPrivateKey(decodePem(await readFile(path)));
      const thumbprint = await calculateJwkThumbprint(createPublicKey(key));
      return new AutomaticCertificate(config, String(key.export({ type: 'pkcs8', format: 'pem' })), thumbprint, ports);
    } catch (cause) {
      const detail = `gateway.tls.acme: cannot use ${path} and the folder ${config.folder}: ${(cause as Error).message}`;
      throw new GrapevineError('CONFIG_INVALID', detail, { cause });
    }
  }

  /** Checks the certificate now, and from then on. Never rejects: the old one stays, and the failure is reported. */
  async keepValid(): Promise<void> {
    const { clock, logger } = this.#ports;
    const path = certificateFileOf(this.#config);
    let pauseMs = checkEveryMs;
    try {
      if (isDue(await storedCertificate(this.#config), this.#config.domains, clock.wallMs())) {
        // A certificate that cannot be stored would still count against the authority's weekly limit.
        await writePrivateFile(`${path}.check`, '').then(() => rm(`${path}.check`));
        // Loaded on demand, with its library.
        const { orderCertificate } = await import('./order-certificate.ts');
        await writePrivateFile(path, await orderCertificate(this.#config, this.#accountKey));
        logger.info({ domains: this.#config.domains }, 'obtained a certificate');
      }
      this.failures = 0;
    } catch (err) {
      pauseMs = backoffMs(retries, this.failures++);
      logger.error({ err, retryInMinutes: pauseMs / 60_000 }, 'cannot obtain a certificate');
    }
    if (!this.#isStopped) this.#timer = clock.setTimer(() => void this.keepValid(), pauseMs).unref();
  }

  [Symbol.dispose](): void {
    this.#isStopped = true;
    this.#timer?.close();
  }
}

/** Returns undefined if the file is missing, empty or damaged. */
async function storedCertificate(config: AcmeConfig): Promise<X509Certificate | undefined> {
  try {
    const pem = decodePem(await readFile(certificateFileOf(config)));
    requireKeyPair(pem, pem);
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}

/** Authorities recommend a renewal once a third of the lifetime is left. */
function isDue(certificate: X509Certificate | undefined, domains: readonly string[], nowMs: number): boolean {
  if (certificate === undefined) return true;
  const fromMs = certificate.validFromDate.getTime();
  const toMs = certificate.validToDate.getTime();
  return toMs - nowMs < (toMs - fromMs) / 3 || domains.some((name) => certificate.checkHost(name) === undefined);
}
