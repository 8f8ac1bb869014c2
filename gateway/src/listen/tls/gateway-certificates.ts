import { createSecureContext, type SecureContextOptions } from 'node:tls';
import type { EdgeTlsConfig } from '@grapevine/shared/config/gateway/edge-tls-schema.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import type { ShownCertificates } from '@grapevine/shared/http/certificate-expiry.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { decodePem, requireCertificates, requireKeyPair } from '@grapevine/shared/http/pem.ts';
import type { Logger } from 'pino';

/** The gateway's certificate, and the CA for client certificates. */
export type EdgeCertificates = WatchedFiles<SecureContextOptions>;

/** All certificates that the gateway shows. Changed files are reloaded; invalid ones are ignored. */
interface GatewayCertificates {
  /** For connections from clients; undefined if they use HTTP. */
  readonly edge: EdgeCertificates | undefined;
  /** For upstreams with https URLs; undefined if those are checked against the system's authorities. */
  readonly upstreams: MutualTls | undefined;
  /** The configured ones, by the options that name them. */
  readonly shown: Record<string, ShownCertificates>;
}

/** Disposing `opened` stops watching them. Throws `CONFIG_INVALID` when files cannot be read, or do not match. */
export async function openCertificates(
  { tls, upstreamTls: files }: GatewayConfig,
  logger: Logger,
  opened: AsyncDisposableStack,
): Promise<GatewayCertificates> {
  const edge = tls && opened.adopt(await openEdgeCertificates(tls, logger), (one) => one.stop());
  const upstreams = files && opened.adopt(await MutualTls.open({ files, logger }), (one) => one.stop());
  const toClients: ShownCertificates | undefined = edge && {
    get credentials() {
      return edge.value;
    },
    onChange: (listener) => void edge.onChange(listener),
  };
  const shown = {
    ...(toClients && { 'gateway.tls': toClients }),
    ...(upstreams && { 'gateway.upstreamTls': upstreams }),
  };
  return { edge, upstreams, shown };
}

function openEdgeCertificates(tls: EdgeTlsConfig, logger: Logger): Promise<EdgeCertificates> {
  const { certFile, keyFile, clientCaFile, minVersion } = tls;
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
