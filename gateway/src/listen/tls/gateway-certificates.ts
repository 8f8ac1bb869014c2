import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { ShownCertificates } from '@grapevine/shared/http/certificate-expiry.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { type EdgeCertificates, openEdgeCertificates } from './edge-certificates.ts';

/** All certificates that the gateway shows. Changed files are reloaded; invalid ones are ignored. */
export class GatewayCertificates implements Stoppable {
  readonly name = 'certificates';
  /** The certificates for connections from clients; undefined if they use HTTP. */
  readonly edge: EdgeCertificates | undefined;
  /**
   * The certificates for upstreams with https URLs; undefined if those are checked against the system's authorities.
   */
  readonly upstreams: MutualTls | undefined;

  private constructor(edge: EdgeCertificates | undefined, upstreams: MutualTls | undefined) {
    this.edge = edge;
    this.upstreams = upstreams;
  }

  /** Throws `CONFIG_INVALID` when a file cannot be read, or when the files do not match. */
  static async open({ tls, upstreamTls }: GatewayConfig, logger: Logger): Promise<GatewayCertificates> {
    const edge = tls === undefined ? undefined : await openEdgeCertificates(tls, logger);
    try {
      const upstreams = upstreamTls === undefined ? undefined : await MutualTls.open({ files: upstreamTls, logger });
      return new GatewayCertificates(edge, upstreams);
    } catch (error) {
      await edge?.stop();
      throw error;
    }
  }

  /** The configured ones, by the options that name them. */
  get shown(): Record<string, ShownCertificates> {
    const { edge, upstreams } = this;
    const toClients: ShownCertificates | undefined = edge && {
      get credentials() {
        return edge.value;
      },
      onChange: (listener) => void edge.onChange(listener),
    };
    return { ...(toClients && { 'gateway.tls': toClients }), ...(upstreams && { 'gateway.upstreamTls': upstreams }) };
  }

  /** Checks the files for changes immediately. Never throws. */
  async reload(): Promise<void> {
    await Promise.all([this.edge?.reload(), this.upstreams?.reload()]);
  }

  async stop(): Promise<void> {
    await Promise.all([this.edge?.stop(), this.upstreams?.stop()]);
  }
}
