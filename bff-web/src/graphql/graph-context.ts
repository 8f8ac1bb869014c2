import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Caller } from '@grapevine/shared/bff/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/shared/bff/cluster-client/cluster-client.ts';
import type { Presence } from '@grapevine/shared/bff/presence/presence.ts';
import type { Registry } from 'prom-client';
import type { FigureRing } from '../history/figures.ts';
import type { GatewayMetrics } from '../history/gateway-metrics.ts';
import type { ResultType } from '../http/accepted-types.ts';
import type { OldestMessages } from '../subscriptions/oldest-messages.ts';
import { createLoaders, type Loaders } from './loaders.ts';

/** What the HTTP request or the WebSocket contributes to the context of an operation. */
export interface Transport {
  /** The verified caller; its `signal` is aborted when the client disconnects. */
  readonly caller: Caller;
  /** Whether the client can receive the results of a subscription. */
  readonly hasStreams: boolean;
  /** Consistency token for all reads of the operation that have no token of their own. */
  readonly consistency: string | undefined;
  /** Called with the cost of an operation before it is executed; not called for rejected ones. */
  readonly reportCost: (cost: number) => void;
  /** Called with tokens that cover everything that was written or read, and everything that `consistency` covers. */
  readonly reportToken: (token: string) => void;
}

export interface HttpTransport extends Transport {
  readonly resultType: ResultType;
  /** Whether the client wants only the headers. */
  readonly isHead: boolean;
}

/** What Yoga's plugins know about an HTTP request. */
export interface HttpContext {
  readonly req: IncomingMessage;
  readonly res: ServerResponse;
  readonly transport: HttpTransport;
}

/** Source of a page: the state of its topic, and a token that covers it. */
export interface PageSource {
  readonly topic: string;
  readonly digest: string;
  readonly token: string;
}

/** Data sources, shared by all requests. */
export interface GraphSources {
  readonly cluster: ClusterClient;
  readonly presence: Presence;
  readonly oldestMessages: OldestMessages;
  /** Recent statistics. */
  readonly figures: FigureRing;
  readonly gateways: GatewayMetrics;
  /** The metrics of this process. */
  readonly registry: Registry;
}

/** Context of resolvers and plugins, created for each operation. */
export interface GraphContext extends GraphSources, Transport {
  readonly loaders: Loaders;
  /** Called for every page that was read. */
  readonly reportPage: (source: PageSource) => void;
}

export function contextOf(
  transport: Transport,
  { cluster, presence, oldestMessages, figures, gateways, registry }: GraphSources,
): GraphContext {
  const { caller, hasStreams, consistency, reportCost, reportToken } = transport;
  const loaders = createLoaders(cluster, caller, consistency);
  const reportPage = ({ token }: PageSource): void => reportToken(token);
  return {
    cluster,
    presence,
    oldestMessages,
    figures,
    gateways,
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
