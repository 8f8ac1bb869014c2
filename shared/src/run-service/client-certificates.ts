import { readFile } from 'node:fs/promises';
import type { ClientTlsConfig } from '../config/schema.ts';
import { definedOnly } from '../contracts/input/defined-only.ts';
import { decodePem, requireCertificates, requireKeyPair } from '../http/pem.ts';

/** Certificates as Node's `tls.connect` takes them. */
export interface ClientCertificates {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

/** Reads the files for connections to another system. Throws an error that says which file cannot be used, and why. */
export async function readClientCertificates({
  caFile,
  certFile,
  keyFile,
}: ClientTlsConfig): Promise<ClientCertificates> {
  const read = async (path: string | undefined): Promise<string | undefined> =>
    path === undefined ? undefined : decodePem(await readFile(path));
  const [ca, cert, key] = await Promise.all([read(caFile), read(certFile), read(keyFile)]);
  if (ca !== undefined) requireCertificates(ca);
  if (cert !== undefined && key !== undefined) requireKeyPair(cert, key);
  return definedOnly({ ca, cert, key });
}
