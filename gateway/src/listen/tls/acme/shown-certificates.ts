import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import type { ShownCertificates } from '@grapevine/shared/http/certificate-expiry.ts';
import { byDomain, type StoredCertificate } from './certificate-store.ts';
import { stateAt } from './renewal-time.ts';

export interface StoredFiles {
  readonly stored: readonly StoredCertificate[];
  /** The options that all certificates share. */
  readonly common: SecureContextOptions;
}

/**
 * The automatic certificates in a process that handles requests. This class follows the file of certificates and the
 * list of domains.
 */
export class ShownAutomaticCertificates implements ShownCertificates {
  readonly #files: WatchedFiles<StoredFiles>;
  readonly #listeners: (() => void)[] = [];
  readonly #contexts = new Map<StoredCertificate, SecureContext>();
  #domains: readonly string[] = [];
  #byDomain = new Map<string, StoredCertificate>();

  constructor(files: WatchedFiles<StoredFiles>, domains: readonly string[]) {
    this.#files = files;
    files.onChange(() => this.showFor(this.#domains));
    this.showFor(domains);
  }

  /** All certificates that are shown, without their keys. */
  get credentials(): SecureContextOptions {
    const shown = Array.from(this.#byDomain.values(), ({ certificate }) => certificate.toString());
    return shown.length === 0 ? {} : { cert: shown.join('') };
  }

  /** For clients that name no domain. Their handshakes fail until the first order has succeeded. */
  get usual(): SecureContextOptions {
    const [first] = this.#byDomain.values();
    return first === undefined ? this.#files.value.common : this.#optionsOf(first);
  }

  contextFor(name: string): SecureContext | undefined {
    const stored = this.#byDomain.get(name.toLowerCase());
    return stored && this.#contexts.getOrInsertComputed(stored, () => createSecureContext(this.#optionsOf(stored)));
  }

  /** Returns the domains without a valid certificate, and whether these are all domains. */
  missingAt(nowMs: number): { readonly domains: readonly string[]; readonly isAll: boolean } {
    const domains = this.#domains.filter((one) => stateAt(this.#byDomain.get(one)?.certificate, nowMs) === 'missing');
    return { domains, isAll: domains.length === this.#domains.length };
  }

  showFor(domains: readonly string[]): void {
    this.#domains = domains;
    // If the file has lost a certificate, the certificate in memory serves until a new certificate has been ordered.
    this.#byDomain = byDomain([...this.#files.value.stored, ...this.#byDomain.values()], domains);
    this.#contexts.clear();
    for (const listener of this.#listeners) listener();
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  #optionsOf({ pem }: StoredCertificate): SecureContextOptions {
    return { cert: pem, key: pem, ...this.#files.value.common };
  }
}
