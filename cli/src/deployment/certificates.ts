// Required by @peculiar/x509, before it is imported.
import 'reflect-metadata';
import { X509Certificate as Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { requireKeyPair } from '@grapevine/shared/http/pem.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';
import { CommandError } from '../command-error.ts';
import { readIfExists } from '../files/read-if-exists.ts';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const authorityName = 'CN=Grapevine deployment';
const dayMs = 86_400_000;
/**
 * Longer than a deployment usually lasts, because every host would have to get the new authority together with a new
 * certificate.
 */
const authorityDays = 3_650;
/** The longest validity that Apple's systems accept for private authorities. */
const hostDays = 825;
/** A certificate that expires within this many days is replaced. */
const renewBeforeDays = 275;
/** Certificates are valid from a day before they were made, for hosts whose clocks are behind. */
const clockToleranceDays = 1;

/** The certificate authority of one deployment. It issues a certificate to each host. */
export class CertificateAuthority {
  readonly pem: string;
  readonly #key: CryptoKey;
  readonly #clock: Clock;

  private constructor(pem: string, key: CryptoKey, clock: Clock) {
    this.pem = pem;
    this.#key = key;
    this.#clock = clock;
  }

  /** Opens the authority in `dir` (`ca.pem` and `ca.key`), or creates it if there is none. */
  static async open(dir: string, clock: Clock): Promise<CertificateAuthority> {
    if ((await readIfExists(`${dir}/ca.pem`)) === undefined) await createAuthority(dir, clock);
    const pem = await readFile(`${dir}/ca.pem`, 'utf8');
    const keyPem = await readFile(`${dir}/ca.key`, 'utf8');
    try {
      requireKeyPair(pem, keyPem);
    } catch (cause) {
      throw new CommandError(`cannot use ca.pem and ca.key in ${dir}: ${(cause as Error).message}.`, 1, { cause });
    }
    const der = PemConverter.decodeFirst(keyPem);
    const key = await crypto.subtle.importKey('pkcs8', der, algorithm, false, ['sign']);
    return new CertificateAuthority(pem, key, clock);
  }

  /** Throws if `dir` has a certificate that `ensureCertificate` would replace, although no run of `init` issued it. */
  async requireOwnCertificate(dir: string): Promise<void> {
    const pem = await readIfExists(`${dir}/tls.pem`);
    if (pem === undefined || [authorityName, new Certificate(this.pem).subject].includes(new Certificate(pem).issuer)) {
      return;
    }
    throw new CommandError(
      `${dir}/tls.pem is from another authority. Rename it and tls.key, name them in gateway.tls, and run the command again.`,
    );
  }

  /**
   * Makes sure that `dir` has a certificate of this authority for all `hosts` (`tls.pem` and `tls.key`) that is valid
   * for at least 275 more days. Returns false if `dir` had such a certificate already.
   */
  async ensureCertificate(dir: string, hosts: readonly string[]): Promise<boolean> {
    const pem = await readIfExists(`${dir}/tls.pem`);
    const keyPem = await readIfExists(`${dir}/tls.key`);
    if (pem !== undefined && keyPem !== undefined && this.#isUsable(new Certificate(pem), hosts)) return false;
    const { privateKey, publicKey } = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
    const authority = new X509Certificate(this.pem);
    const certificate = await X509CertificateGenerator.create({
      subject: [{ CN: ['Grapevine host'] }],
      issuer: authority.subjectName,
      signingKey: this.#key,
      publicKey,
      signingAlgorithm: algorithm,
      ...validity(this.#clock, hostDays),
      extensions: [
        new SubjectAlternativeNameExtension(
          hosts.map((value) => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }) as const),
        ),
        // Every host is a server for some hosts, and a client of the rest.
        new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
        await AuthorityKeyIdentifierExtension.create(authority),
      ],
    });
    await writePrivateFile(`${dir}/tls.key`, await privateKeyPem(privateKey));
    await writePrivateFile(`${dir}/tls.pem`, `${certificate.toString('pem')}\n`);
    return true;
  }

  #isUsable(certificate: Certificate, hosts: readonly string[]): boolean {
    const isFor = (host: string): boolean =>
      (isIP(host) === 0 ? certificate.checkHost(host.replace(/^\*/, 'any')) : certificate.checkIP(host)) !== undefined;
    const remainingMs = certificate.validToDate.getTime() - this.#clock.wallMs();
    const { publicKey } = new Certificate(this.pem);
    return hosts.every(isFor) && remainingMs > renewBeforeDays * dayMs && certificate.verify(publicKey);
  }
}

async function createAuthority(dir: string, clock: Clock): Promise<void> {
  const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    name: authorityName,
    keys,
    signingAlgorithm: algorithm,
    ...validity(clock, authorityDays),
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  await writePrivateFile(`${dir}/ca.key`, await privateKeyPem(keys.privateKey));
  // Written last: if this is interrupted, the next run creates both again.
  await writePrivateFile(`${dir}/ca.pem`, `${certificate.toString('pem')}\n`);
}

function validity(clock: Clock, days: number): { readonly notBefore: Date; readonly notAfter: Date } {
  const notBefore = clock.wallMs() - clockToleranceDays * dayMs;
  return { notBefore: new Date(notBefore), notAfter: new Date(notBefore + days * dayMs) };
}

async function privateKeyPem(key: CryptoKey): Promise<string> {
  return `${PemConverter.encode(await crypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY')}\n`;
}
