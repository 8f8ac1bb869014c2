import { createServer, type RequestListener } from 'node:http';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { hostNameOf } from '@grapevine/shared/http/host-name.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import { AddressLimit } from '../limit/address-limit.ts';
import { closedConnectionWarnings } from '../limit/closed-connections.ts';
import { limitConnections } from '../limit/connection-limit.ts';
import { AutomaticCertificate, type CertificatePorts } from './tls/automatic-certificate.ts';

const challengePath = /^\/\.well-known\/acme-challenge\/([\w-]{22,256})$/;
/** Clients send one short request here, and leave. */
const timeouts = { requestTimeout: 5_000, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 };

/**
 * Serves `gateway.httpPort` if it is set, and keeps the certificate of `tls.acme` up to date. One process of a gateway
 * does that, before any reads the certificate. Disposing `opened` ends both. Throws `PORT_TAKEN` and `CONFIG_INVALID`.
 */
export async function openHttpPort(
  config: GatewayConfig,
  ports: CertificatePorts & { readonly metrics: Registry },
  opened: AsyncDisposableStack,
): Promise<void> {
  const { host, httpPort: port, tls } = config;
  const certificate = tls?.acme && opened.use(await AutomaticCertificate.open(tls.acme, ports));
  exposeGauge(ports.metrics, {
    name: 'grapevine_certificate_failed_orders',
    help: 'Orders of a certificate by ACME that have failed in a row.',
    samples: () => [[{}, certificate?.failures ?? 0]],
  });
  if (port === undefined) return;
  const server = createServer(timeouts, respond(config.port, certificate?.thumbprint));
  server.maxConnections = config.maxConnections;
  limitConnections(server, new AddressLimit(config), closedConnectionWarnings(ports.logger, ports.clock));
  const place = { name: 'gateway HTTP', host, port, portFlag: 'gateway.httpPort' };
  opened.adopt(await listen(server, { ...place, drainMs: 0 }), (listening) => listening.stop());
  void certificate?.keepValid();
}

/** The response to a challenge depends only on the account (RFC 8555 section 8.1), so any gateway can give it. */
function respond(httpsPort: number, thumbprint: string | undefined): RequestListener {
  return ({ url = '', headers: { host } }, response) => {
    const token = challengePath.exec(url)?.[1];
    if (token !== undefined && thumbprint !== undefined) {
      return void response.writeHead(200, { 'content-type': 'text/plain' }).end(`${token}.${thumbprint}`);
    }
    // A client that came to port 80 finds HTTPS at 443, also where both are mapped to other ports.
    const port = /:(?!80$)\d+$/.test(host ?? '') ? httpsPort : 443;
    const target = host !== undefined && url.startsWith('/') && URL.parse(`https://${hostNameOf(host)}:${port}${url}`);
    response.writeHead(target ? 308 : 400, target ? { location: target.href } : {}).end();
  };
}
