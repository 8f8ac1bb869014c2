import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Transport } from '@grapevine/bff-core/graphql/transport.ts';
import type { Presence } from '@grapevine/bff-core/presence/presence.ts';
import type { MessagesResponse } from '@grapevine/shared/contracts/node-api.ts';
import type { Registry } from '@prometheus-io/client';
import type { ProcessReport } from '../hosts/check-process.ts';
import type { HostComparison } from '../hosts/compare-hosts.ts';
import type { FigureRing } from '../metric-history/figures.ts';
import type { GatewayMetrics } from '../metric-history/gateway-metrics.ts';
import type { OldestMessages } from '../subscriptions/oldest-messages.ts';
import { createLoaders, type Loaders } from './loaders.ts';

/** Data sources, shared by all requests. */
export interface GraphSources {
  readonly cluster: ClusterClient;
  readonly presence: Presence;
  readonly oldestMessages: OldestMessages;
  /** Recent statistics. */
  readonly figures: FigureRing;
  readonly gateways: GatewayMetrics;
  readonly checkProcesses: () => Promise<ProcessReport[]>;
  readonly checkHosts: () => Promise<HostComparison>;
  /** The metrics of this process. */
  readonly registry: Registry;
}

/** Context of resolvers and plugins, created for each operation. */
export interface GraphContext extends GraphSources, Transport {
  readonly loaders: Loaders;
  /** Called for every page that was read. */
  readonly reportPage: (page: MessagesResponse) => void;
  /** Called for every field of the result that is the token of a page. */
  readonly reportShownToken?: (token: string) => void;
}

export function contextOf(
  transport: Transport,
  { cluster, presence, oldestMessages, figures, gateways, checkProcesses, checkHosts, registry }: GraphSources,
): GraphContext {
  const { caller, hasStreams, consistency, reportCost, reportToken } = transport;
  const loaders = createLoaders(cluster, caller, consistency);
  const reportPage = ({ token }: MessagesResponse): void => reportToken(token);
  return {
    cluster,
    presence,
    oldestMessages,
    figures,
    gateways,
    checkProcesses,
    checkHosts,
    registry,
    loaders,
    caller,
    hasStreams,
    consistency,
    reportCost,
    reportToken,
    reportPage,
  };
}
