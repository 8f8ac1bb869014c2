/** `grapevine.yaml`: one section per service. Every option states its unit and default, and what raising it costs. */

import { z } from 'zod';
import { archive } from './archive-schema.ts';
import { bffMobile, bffService, bffWeb } from './bff-schema.ts';
import { bridge } from './connectors/bridge-schema.ts';
import { webhooks } from './connectors/webhooks-schema.ts';
import { endUsersSchema } from './end-users-schema.ts';
import { cellName } from './fields.ts';
import { gateway } from './gateway/gateway-schema.ts';
import { node } from './node-schema.ts';
import { presenceSchema } from './presence-schema.ts';
import { secrets } from './secrets-schema.ts';
import { log, tracing } from './telemetry-schema.ts';

export const configSchema = z.strictObject({
  cell: cellName
    .optional()
    .describe(
      'The cell of these nodes, BFFs, webhooks and bridge: a name under `gateway.cells`. Nodes then reject the consistency tokens and cursors of other cells, and webhooks and bridge work only with credentials of this one.',
    ),
  log,
  tracing,
  secrets,
  node,
  bffWeb,
  bffMobile,
  bffService,
  presence: presenceSchema,
  endUsers: endUsersSchema,
  gateway,
  webhooks,
  bridge,
  archive,
});
export type Config = z.output<typeof configSchema>;
export type TracingConfig = Config['tracing'];
export type NodeConfig = Config['node'];
export type BffWebConfig = Config['bffWeb'];
export type GatewayConfig = Config['gateway'];
export type ArchiveConfig = Config['archive'];
export type ClientTlsConfig = NonNullable<ArchiveConfig['tls']>;
export type WebhooksConfig = Config['webhooks'];
export type EndpointConfig = WebhooksConfig['endpoints'][string];
export type BridgeConfig = Config['bridge'];
export type RouteConfig = BridgeConfig['routes'][string];
export type OutgoingConfig = Extract<RouteConfig, { direction: 'out' }>;
export type IncomingConfig = Extract<RouteConfig, { direction: 'in' }>;
export type RedisStreamConfig = NonNullable<RouteConfig['redis']>;
export type RedisLimitsConfig = NonNullable<GatewayConfig['rateLimit']['redis']>;
