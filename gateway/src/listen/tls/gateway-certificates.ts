import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { EdgeTlsConfig } from '@grapevine/shared/config/gateway/edge-tls-schema.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import type { ShownCertificates } from '@grapevine/shared/http/certificate-expiry.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { decodePem, requireCertificates, requireKeyPair } from '@grapevine/shared/http/pem.ts';
import type { Logger } from 'pino';
import { certificateFileOf, certificatesIn } from './acme/certificate-store.ts';
import { ShownAutomaticCertificates, type StoredFiles } from './acme/shown-certificates.ts';

/** The certificates that clients get. */
export interface EdgeCertificates {
  /** For all names without a certificate of their own. */
  readonly usual: ShownCertificates;
  /** Undefined if no name can have a certificate of its own. */
  readonly byName: { contextFor(name: string): SecureContext | undefined } | undefined;
}

/** The domains of `tls.acme` that have no valid certificate. */
export interface MissingCertificates {
  readonly domains: readonly string[];
  /** Whether the gateway has a certificate for any other name. */
  readonly hasOther: boolean;
}

/** All certificates that the gateway shows. Changed files are reloaded; invalid files are ignored. */
export interface GatewayCertificates {
  /** For connections from clients; undefined if clients use HTTP. */
  readonly edge: EdgeCertificates | undefined;
  /** For upstreams with https URLs; undefined if their certificates are checked against the system's authorities. */
  readonly upstreams: MutualTls | undefined;
  /** Checks the files now. */
  reload(): Promise<unknown>;
  /** Applies the domains of a new configuration. */
  configure(next: GatewayConfig): void;
  /** Undefined if every domain has a valid certificate. */
  missingAt(nowMs: number): MissingCertificates | undefined;
  /** The configured certificates, by the options that name them. */
  readonly shown: Record<string, ShownCertificates>;
}

/**
 * Disposing `opened` stops watching the certificate files. Throws `CONFIG_INVALID` when files cannot be read, or do not
 * match.
 */
export async function openCertificates(
  { tls, upstreamTls: files }: GatewayConfig,
  logger: Logger,
  opened: AsyncDisposableStack,
): Promise<GatewayCertificates> {
  const ownFiles = opened.adopt(tls && (await watchOwn(tls, logger)), (one) => one?.stop());
  const storedFiles = opened.adopt(tls && (await watchStored(tls, logger)), (one) => one?.stop());
  const upstreams = files && opened.adopt(await MutualTls.open({ files, logger }), (one) => one.stop());
  const own = ownFiles && shownOf(ownFiles, () => ownFiles.value);
  const automatic = storedFiles && new ShownAutomaticCertificates(storedFiles, tls?.acme?.domains ?? []);
  const usual = own ?? (automatic && shownOf(automatic, () => automatic.usual));
  return {
    edge: usual && { usual, byName: automatic },
    upstreams,
    reload: () => Promise.all([ownFiles, storedFiles, upstreams].map((one) => one?.reload())),
    configure: (next) => automatic?.showFor(next.tls?.acme?.domains ?? []),
    missingAt(nowMs) {
      const missing = automatic?.missingAt(nowMs);
      if (missing === undefined || missing.domains.length === 0) return undefined;
      return { domains: missing.domains, hasOther: own !== undefined || !missing.isAll };
    },
    shown: {
      ...(own && { 'gateway.tls': own }),
      ...(automatic && { 'gateway.tls.acme': automatic }),
      ...(upstreams && { 'gateway.upstreamTls': upstreams }),
    },
  };
}

function shownOf(source: Pick<ShownCertificates, 'onChange'>, current: () => SecureContextOptions): ShownCertificates {
  return {
    get credentials() {
      return current();
    },
    onChange: (listener) => source.onChange(listener),
  };
}

async function watchOwn(tls: EdgeTlsConfig, logger: Logger): Promise<WatchedFiles<SecureContextOptions> | undefined> {
  if (tls.certFile === undefined || tls.keyFile === undefined) return undefined;
  return watch<SecureContextOptions>(tls, [tls.certFile, tls.keyFile], logger, ([cert = '', key = ''], common) => {
    requireKeyPair(cert, key);
    createSecureContext({ cert, key, ...common });
    return { cert, key, ...common };
  });
}

async function watchStored(tls: EdgeTlsConfig, logger: Logger): Promise<WatchedFiles<StoredFiles> | undefined> {
  if (tls.acme === undefined) return undefined;
  return watch<StoredFiles>(tls, [certificateFileOf(tls.acme)], logger, ([text = ''], common, before) => {
    return { stored: certificatesIn(text, before?.stored), common };
  });
}

/** Watches `files` together with the authorities for client certificates. */
function watch<Value>(
  { clientCaFile, minVersion }: EdgeTlsConfig,
  files: readonly string[],
  logger: Logger,
  read: (texts: readonly string[], common: SecureContextOptions, before: Value | undefined) => Value,
): Promise<WatchedFiles<Value>> {
  const paths = clientCaFile === undefined ? files : [...files, clientCaFile];
  const parse = (texts: readonly string[], before: Value | undefined): Value => {
    const ca = texts[files.length];
    if (ca !== undefined) requireCertificates(ca);
    return read(texts, { minVersion, ...(ca === undefined ? {} : { ca }) }, before);
  };
  return WatchedFiles.open({ what: 'certificates', paths, parse, decode: decodePem, logger });
}
