import { createSecureContext, type SecureContextOptions } from 'node:tls';
import type { EdgeTlsConfig } from '@grapevine/shared/config/edge-tls-schema.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import { decodePem, requireCertificates, requireKeyPair } from '@grapevine/shared/http/pem.ts';
import type { Logger } from 'pino';

/**
 * The gateway's certificate, and the CA for client certificates. Changed files are reloaded; invalid ones are ignored.
 */
export type EdgeCertificates = WatchedFiles<SecureContextOptions>;

/** Throws `CONFIG_INVALID` when a file cannot be read, or when the files do not match. */
export function openEdgeCertificates(
  { certFile, keyFile, clientCaFile, minVersion }: EdgeTlsConfig,
  logger: Logger,
): Promise<EdgeCertificates> {
  const paths = [certFile, keyFile, ...(clientCaFile === undefined ? [] : [clientCaFile])];
  const parse = ([cert = '', key = '', ca]: readonly string[]): SecureContextOptions => {
    if (ca !== undefined) requireCertificates(ca);
    requireKeyPair(cert, key);
    const credentials = { cert, key, minVersion, ...(ca === undefined ? {} : { ca }) };
    createSecureContext(credentials);
    return credentials;
  };
  return WatchedFiles.open({ what: 'certificates', paths, parse, decode: decodePem, logger });
}
