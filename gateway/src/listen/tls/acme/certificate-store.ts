import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { appendFile, mkdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createSecureContext } from 'node:tls';
import type { AcmeConfig } from '@grapevine/shared/config/gateway/edge-tls-schema.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { maxFileBytes } from '@grapevine/shared/files/watched-files.ts';
import { decodePem, requireCertificates, requireKeyPair } from '@grapevine/shared/http/pem.ts';

export interface StoredCertificate {
  /** The private key, followed by its certificate and the chain. */
  readonly pem: string;
  readonly certificate: X509Certificate;
}

/** The file with all certificates of an authority, the newest first. It is empty until the first order. */
export function certificateFileOf({ folder, directory }: AcmeConfig): string {
  return join(folder, `${new URL(directory).hostname}.domains.pem`);
}

/** Starts the file of certificates with the certificate that 0.6.0 has stored, if there is one. */
export async function inheritCertificate(config: AcmeConfig): Promise<void> {
  const earlier = join(config.folder, `${new URL(config.directory).hostname}.pem`);
  const path = certificateFileOf(config);
  if (existsSync(earlier) && !existsSync(path)) await writePrivateFile(path, decodePem(await readFile(earlier)));
}

/**
 * Returns the certificates in the text of the file, and skips each corrupt certificate. Certificates in `known` are not
 * checked again, because a hundred checks would hold up requests.
 */
export function certificatesIn(text: string, known: readonly StoredCertificate[] = []): StoredCertificate[] {
  return text.split(/(?=-----BEGIN [A-Z ]*PRIVATE KEY-----)/).flatMap((pem) => {
    const unchanged = known.find((one) => one.pem === pem);
    if (unchanged !== undefined) return unchanged;
    try {
      return storedCertificate(pem);
    } catch {
      return [];
    }
  });
}

/** Decodes a key with its chain. Throws if clients cannot be served with them. */
export function storedCertificate(pem: string): StoredCertificate {
  requireCertificates(pem);
  requireKeyPair(pem, pem);
  createSecureContext({ cert: pem, key: pem });
  return { pem, certificate: new X509Certificate(pem) };
}

/**
 * Maps each domain to the first certificate in `stored` that covers the domain. A certificate can serve several
 * domains.
 */
export function byDomain<Stored extends StoredCertificate>(
  stored: readonly Stored[],
  domains: readonly string[],
): Map<string, Stored> {
  const found = new Map<string, Stored>();
  for (const domain of domains) {
    const first = stored.find(({ certificate }) => certificate.checkHost(domain) !== undefined);
    if (first !== undefined) found.set(domain, first);
  }
  return found;
}

function domainsOf({ certificate }: StoredCertificate): string[] {
  return certificate.subjectAltName?.match(/(?<=DNS:)[\w.*-]+/g) ?? [];
}

function textOf({ pem }: StoredCertificate): string {
  return `${pem.trim()}\n`;
}

function bytesOf(stored: readonly StoredCertificate[]): number {
  return stored.reduce((sum, one) => sum + Buffer.byteLength(textOf(one)), 0);
}

/**
 * Reads and writes the file of certificates for the process that orders certificates. The processes that serve
 * certificates watch the file, so the file never grows beyond the `maxFileBytes` that these processes read.
 */
export class CertificateStore {
  /** The domains in use. Their certificates are never dropped for lack of space. */
  domains: readonly string[];
  readonly #path: string;
  #parsed = { text: '', stored: certificatesIn('') };
  #lastWrite: Promise<unknown> = Promise.resolve();

  constructor(path: string, domains: readonly string[]) {
    this.#path = path;
    this.domains = domains;
  }

  /** Creates the file if it is missing, and shortens it if it is too large, as 0.7.0 may have left it. */
  async open(): Promise<void> {
    await this.#create();
    if ((await stat(this.#path)).size > maxFileBytes) await this.#write(await this.#read());
  }

  async find(domain: string): Promise<X509Certificate | undefined> {
    return byDomain(await this.#read(), [domain]).get(domain)?.certificate;
  }

  /**
   * Throws if a new certificate for `domain` could not be stored. To find out, this method writes a copy of the file,
   * with all private keys, and removes the copy. The new certificate is assumed to be as large as the newest stored
   * certificate.
   */
  async writeTrialCopy(domain: string): Promise<void> {
    const stored = await this.#read();
    const others = byDomain(stored, this.domains);
    others.delete(domain);
    this.#roomBeside([...new Set(others.values()), ...stored.slice(0, 1)]);
    await writePrivateFile(`${this.#path}.check`, this.#parsed.text);
    await rm(`${this.#path}.check`, { force: true });
  }

  /**
   * Drops the certificates that have been replaced or have expired. The certificates of unused domains stay while they
   * fit, because a domain may come back, or belong to another gateway with the same directory.
   */
  add(newest: StoredCertificate): Promise<void> {
    const write = this.#lastWrite.then(async () => {
      const { validFromDate } = newest.certificate;
      const unexpired = (await this.#read()).filter(({ certificate }) => certificate.validToDate > validFromDate);
      const all = [newest, ...unexpired];
      const used = new Set(byDomain(all, all.flatMap(domainsOf)).values());
      await this.#write(all.filter((one) => used.has(one)));
    });
    this.#lastWrite = write.catch(() => {});
    return write;
  }

  /** Writes the certificates of the domains in use, and as many of the newest other certificates as fit. */
  async #write(stored: readonly StoredCertificate[]): Promise<void> {
    const kept = new Set(byDomain(stored, this.domains).values());
    let freeBytes = this.#roomBeside([...kept]);
    for (const other of stored.filter((one) => !kept.has(one))) {
      freeBytes -= bytesOf([other]);
      if (freeBytes >= 0) kept.add(other);
    }
    const texts = stored.filter((one) => kept.has(one)).map(textOf);
    await writePrivateFile(this.#path, texts.join(''));
  }

  /** Returns the bytes that the file has left beside these certificates. Throws if they do not fit. */
  #roomBeside(needed: readonly StoredCertificate[]): number {
    const bytes = bytesOf(needed);
    if (bytes <= maxFileBytes) return maxFileBytes - bytes;
    throw new Error(
      `the certificates need ${bytes} bytes, but ${this.#path} holds at most ${maxFileBytes}; name fewer domains`,
    );
  }

  async #create(): Promise<void> {
    await mkdir(dirname(this.#path), { recursive: true, mode: 0o700 });
    await appendFile(this.#path, '', { mode: 0o600 });
  }

  async #read(): Promise<readonly StoredCertificate[]> {
    await this.#create();
    const text = decodePem(await readFile(this.#path));
    if (text !== this.#parsed.text) this.#parsed = { text, stored: certificatesIn(text, this.#parsed.stored) };
    return this.#parsed.stored;
  }
}
