import type { X509Certificate } from 'node:crypto';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { backoffMs, jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';
import type { Logger } from 'pino';
import type { Account } from './account.ts';
import { type AuthorityPorts, Refusal } from './authority.ts';
import type { CertificateStore } from './certificate-store.ts';
import { type RenewalInfo, readRenewalInfo } from './renewal-info.ts';
import { dueMs, lifetimeMs, stateAt } from './renewal-time.ts';

const hourMs = 3_600_000;
/**
 * Longest time between two checks of the stored certificate. A check is cheap: it only reads the file, which may have
 * been corrupted or replaced.
 */
const checkEveryMs = 60_000;
/** The backoff before the next attempt, by the way in which an attempt has ended. */
const retries = {
  /** The attempt placed no order, so it has used up no limit of the authority. */
  unplaced: { firstMs: 5_000, maxMs: hourMs },
  /**
   * Another gateway has got the certificate. The authority can give the same order to several gateways of one account,
   * and only one of them gets a certificate from that order.
   */
  overtaken: { firstMs: 4_000, maxMs: hourMs },
  /**
   * Let's Encrypt allows five failed challenges an hour per name and account. This backoff makes at most three attempts
   * an hour.
   */
  failed: { firstMs: 20 * 60_000, maxMs: 6 * hourMs },
};
/**
 * The pause after a new certificate. The longest pause keeps the gateway below the five certificates per week that
 * Let's Encrypt issues.
 */
const afterSuccess = { firstMs: hourMs, maxMs: 48 * hourMs };
/**
 * No pause that the gateway chooses is longer than this share of a certificate's lifetime, so that eight attempts fit
 * into the last third of that lifetime.
 */
const longestPauseShare = 1 / 24;
/** The time between two requests for renewal information (RFC 9773 section 4.3). */
const askEvery = { usualMs: 6 * hourMs, minMs: 60_000, maxMs: 24 * hourMs };

export interface CertificatePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** What is known about the renewal of one certificate. */
interface Renewal {
  readonly certificate: X509Certificate;
  readonly jitter: number;
  suggested?: RenewalInfo | undefined;
  /** By the monotonic clock. */
  askAtMs: number;
}

/**
 * Orders the certificate of one domain whenever it is due, and stores it. After a failure, the old certificate stays.
 */
export class AutomaticCertificate implements Disposable {
  readonly #domain: string;
  readonly #account: Account;
  readonly #store: CertificateStore;
  readonly #ports: CertificatePorts & AuthorityPorts;
  readonly #stop = new AbortController();
  /** Counts the attempts since a certificate became due. */
  #attempts = noAttempts();
  /**
   * The number of certificates that were obtained in a row. The count is reset when a check finds a certificate that is
   * not due yet.
   */
  #obtainedInRow = 0;
  #renewal: Renewal | undefined;
  #isRead = false;
  /** No order is placed before this time of the monotonic clock. */
  #orderAtMs: number;
  #timer: Timer | undefined;

  /** Begins at once, but sends no request to the authority for `delayMs`. */
  constructor(domain: string, account: Account, store: CertificateStore, ports: CertificatePorts, delayMs: number) {
    this.#domain = domain;
    this.#account = account;
    this.#store = store;
    this.#ports = { ...ports, signal: this.#stop.signal };
    this.#orderAtMs = ports.clock.monotonicMs() + delayMs;
    void this.#keepValid();
  }

  /** Orders that have failed in a row. */
  get failures(): number {
    return this.#attempts.unplaced + this.#attempts.failed;
  }

  /** Undefined until the file has been read. */
  get state(): ReturnType<typeof stateAt> | 'failing' | undefined {
    if (!this.#isRead) return undefined;
    const state = stateAt(this.#renewal?.certificate, this.#ports.clock.wallMs());
    return state === 'valid' && this.failures > 0 ? 'failing' : state;
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
    this.#timer?.close();
  }

  async #keepValid(): Promise<void> {
    const { clock, logger, signal } = this.#ports;
    try {
      this.#adopt(await this.#store.find(this.#domain));
      if (clock.monotonicMs() >= this.#orderAtMs) {
        if (this.#renewal !== undefined) await this.#askAuthority(this.#renewal);
        if (this.#untilDueMs() <= 0) await this.#order();
        else this.#obtainedInRow = 0;
      }
    } catch (err) {
      this.#orderAtMs = Math.max(this.#orderAtMs, clock.monotonicMs() + checkEveryMs);
      logger.error({ err, domain: this.#domain }, 'cannot read the stored certificates');
    }
    if (signal.aborted) return;
    if (this.#untilDueMs() > 0) this.#attempts = noAttempts();
    const pausedMs = this.#orderAtMs - clock.monotonicMs();
    const waitMs = Math.min(checkEveryMs, Math.max(1, pausedMs > 0 ? pausedMs : this.#untilDueMs()));
    this.#timer = clock.setTimer(() => void this.#keepValid(), waitMs).unref();
  }

  #adopt(certificate: X509Certificate | undefined): void {
    this.#isRead = true;
    if (certificate?.fingerprint256 === this.#renewal?.certificate.fingerprint256) return;
    this.#renewal = certificate && { certificate, jitter: this.#ports.random.float(), askAtMs: 0 };
  }

  #untilDueMs(): number {
    if (this.#renewal === undefined) return 0;
    const { certificate, suggested, jitter } = this.#renewal;
    return dueMs(certificate, suggested?.window, jitter) - this.#ports.clock.wallMs();
  }

  async #askAuthority(renewal: Renewal): Promise<void> {
    const { clock, logger, signal } = this.#ports;
    if (clock.monotonicMs() < renewal.askAtMs || this.state === 'missing') return;
    let waitMs: number;
    try {
      const info = await readRenewalInfo(this.#account.directory, renewal.certificate, this.#ports);
      const explanation = info?.explanation;
      if (explanation !== undefined && explanation !== renewal.suggested?.explanation) {
        logger.warn({ domain: this.#domain, explanation }, 'the authority explains its time for a renewal');
      }
      renewal.suggested = info;
      waitMs = info?.waitMs ?? askEvery.usualMs;
    } catch (err) {
      waitMs = askedWaitMs(err) ?? hourMs;
      if (!signal.aborted) logger.warn({ err, domain: this.#domain }, 'cannot ask when to renew a certificate');
    }
    renewal.askAtMs = clock.monotonicMs() + Math.min(askEvery.maxMs, Math.max(askEvery.minMs, waitMs));
  }

  async #order(): Promise<void> {
    const { clock, logger, signal } = this.#ports;
    const domain = this.#domain;
    let isPlaced = false;
    try {
      // A certificate that cannot be stored would still count against the authority's weekly limit.
      await this.#store.writeTrialCopy(domain);
      // The module is loaded only when an order is placed, because it imports the ACME library.
      const { Order } = await import('./order.ts');
      const order = await Order.place(this.#account, domain, this.#renewal?.certificate, this.#ports);
      isPlaced = true;
      const issued = await order.complete();
      if (issued === undefined) {
        logger.info({ domain, ...this.#retryLater('overtaken') }, 'another gateway has completed the same order');
        return;
      }
      await this.#store.add(issued);
      this.#adopt(issued.certificate);
      this.#attempts = noAttempts();
      // With a wrong clock or wrong renewal information, each new certificate is due at once.
      const pauseMs = backoffMs(afterSuccess, this.#obtainedInRow++);
      this.#orderAtMs = clock.monotonicMs() + this.#withinLifetime(pauseMs);
      logger.info({ domain }, 'obtained a certificate');
    } catch (err) {
      if (signal.aborted) return;
      const retry = this.#retryLater(isPlaced ? 'failed' : 'unplaced', askedWaitMs(err));
      logger.error({ err, domain, ...retry }, 'cannot obtain a certificate');
    }
  }

  /**
   * The gateway's random pause is added to the pause that the authority has asked for, so that gateways do not retry
   * together.
   */
  #retryLater(outcome: keyof typeof retries, askedMs = 0): { readonly retryInMinutes: number } {
    const { clock, random } = this.#ports;
    const backoff = { ...retries[outcome], maxMs: this.#withinLifetime(retries[outcome].maxMs) };
    const pauseMs = this.#beforeExpiry(askedMs) + jitteredBackoffMs(backoff, this.#attempts[outcome]++, random);
    this.#orderAtMs = clock.monotonicMs() + pauseMs;
    return { retryInMinutes: Number((pauseMs / 60_000).toFixed(2)) };
  }

  /**
   * Shortens a pause to half of the time until the certificate expires. An early attempt is only refused again, but a
   * late attempt leaves clients without HTTPS.
   */
  #beforeExpiry(pauseMs: number): number {
    if (this.#renewal === undefined || this.state === 'missing') return pauseMs;
    return Math.min(pauseMs, (this.#renewal.certificate.validToDate.getTime() - this.#ports.clock.wallMs()) / 2);
  }

  #withinLifetime(pauseMs: number): number {
    if (this.#renewal === undefined || this.state === 'missing') return pauseMs;
    return Math.min(pauseMs, longestPauseShare * lifetimeMs(this.#renewal.certificate));
  }
}

function noAttempts(): Record<keyof typeof retries, number> {
  return { unplaced: 0, overtaken: 0, failed: 0 };
}

function askedWaitMs(error: unknown): number | undefined {
  return error instanceof Refusal ? error.waitMs : undefined;
}
