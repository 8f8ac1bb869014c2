import type { ServiceCertificate, ServiceReport } from '../../metric-history/service-list.ts';
import { builder } from '../builder.ts';

const ServiceKindType = builder.enumType('ServiceKind', { values: ['gateway', 'bff'] as const });

const ServiceCertificateType = builder.objectRef<ServiceCertificate>('ServiceCertificate').implement({
  description: 'A certificate that a service shows to clients or other services.',
  fields: (t) => ({
    option: t.exposeString('option', { description: 'The option that names its files, such as `gateway.tls`.' }),
    expiresAt: t.expose('expiresMs', { type: 'DateTime' }),
  }),
});

export const ServiceType = builder.objectRef<ServiceReport>('Service').implement({
  description: 'A gateway, or a BFF behind it.',
  fields: (t) => ({
    kind: t.expose('kind', { type: ServiceKindType }),
    name: t.exposeString('name', { description: 'Name of a gateway; upstream to which a BFF belongs.' }),
    url: t.exposeString('url', { description: 'Metrics endpoint of a gateway; base URL of a BFF.' }),
    version: t.exposeString('version', {
      nullable: true,
      description: 'Version of its code; null if it does not respond or does not report it.',
    }),
    commit: t.exposeString('commit', { nullable: true, description: 'Commit of its code.' }),
    available: t.exposeBoolean('available', {
      description: 'Whether a gateway responds, or a BFF passes the health checks of all gateways.',
    }),
    connections: t.int({
      nullable: true,
      description: 'Requests, streams and WebSockets that are open at a BFF, or through a gateway.',
      resolve: ({ connections }) => connections,
    }),
    subscribers: t.int({
      nullable: true,
      description: 'Subscriptions and long polls for messages at a BFF. Null if its metrics cannot be read.',
      resolve: (service, _args, { gateways }) => gateways.subscribersAt(service),
    }),
    certificates: t.field({
      type: [ServiceCertificateType],
      description: 'Certificates of a gateway.',
      resolve: ({ certificates }) => [...certificates],
    }),
  }),
});
