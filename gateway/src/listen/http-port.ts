import { createServer, type RequestListener } from 'node:http';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { hostNameOf } from '@grapevine/shared/http/host-name.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import type { Registry } from '@prometheus-io/client';
import { AddressLimit } from '../limit/address-limit.ts';
import { closedConnectionWarnings } from '../limit/closed-connections.ts';
import { limitConnections } from '../limit/connection-limit.ts';
import { watchAccountKey } from './tls/acme/account.ts';
import type { CertificatePorts } from './tls/acme/automatic-certificate.ts';
import { exposeCertificates, openCertifiedDomains } from './tls/acme/certified-domains.ts';

const challengePath = /^\/\.well-known\/acme-challenge\/([\w-]{22,256})$/;
/** Clients send one short request here, and leave. */
const timeouts = { requestTimeout: 5_000, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 };

export interface HttpPort {
  /** Applies the domains of a new configuration. */
  configure(next: GatewayConfig): void;
}

/**
 * Serves `gateway.httpPort` if it is set, and keeps the certificates of `tls.acme` up to date. One process of a gateway
 * does that, before any process reads the certificates. Disposing `opened` ends both. Throws `PORT_TAKEN` and
 * `CONFIG_INVALID`.
 */
export async function openHttpPort(
  config: GatewayConfig,
  ports: CertificatePorts & { readonly metrics: Registry },
  opened: AsyncDisposableStack,
): Promise<HttpPort> {
  const { host, httpPort: port, tls } = config;
  const domains = tls?.acme && opened.use(await openCertifiedDomains(tls.acme, ports));
  const keyFile = tls?.acme?.accountKeyFile;
  if (keyFile !== undefined) opened.adopt(await watchAccountKey(keyFile, ports.logger), (watch) => watch.stop());
  exposeCertificates(ports.metrics, domains?.certificates ?? new Map());
  const configure = (next: GatewayConfig): void => domains?.keep(next.tls?.acme?.domains ?? []);
  if (port === undefined) return { configure };
  const server = createServer(timeouts, respond(config.port, domains?.thumbprint));
  server.maxConnections = config.maxConnections;
  limitConnections(server, new AddressLimit(config), closedConnectionWarnings(ports.logger, ports.clock));
  const place = { name: 'gateway HTTP', host, port, portFlag: 'gateway.httpPort' };
  opened.adopt(await listen(server, { ...place, drainMs: 0 }), (listening) => listening.stop());
  configure(config);
  return { configure };
}

/**
 * The response to a challenge depends only on the account (RFC 8555 section 8.1), so any gateway can send that
 * response.
 */
function respond(httpsPort: number, thumbprint: string | undefined): RequestListener {
  return ({ url = '', headers: { host } }, response) => {
    const token = challengePath.exec(url)?.[1];
    if (token !== undefined && thumbprint !== undefined) {
      return void response.writeHead(200, { 'content-type': 'text/plain' }).end(`${token}.${thumbprint}`);
    }
    // If `Host` has no port or port 80, redirect to 443 instead of the port on which the gateway listens: a container
    // or a router may map the public ports 80 and 443 to other ports.
    const port = /:(?!80$)\d+$/.test(host ?? '') ? httpsPort : 443;
    const target = host !== undefined && url.startsWith('/') && URL.parse(`https://${hostNameOf(host)}:${port}${url}`);
    response.writeHead(target ? 308 : 400, target ? { location: target.href } : {}).end();
  };
}
