import type { Server } from 'node:http';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { AbandonedWrites } from '@grapevine/bff-core/http/abandoned-writes.ts';
import { gatewayEndpoints } from '@grapevine/bff-core/http/gateway-endpoints.ts';
import type { Presence } from '@grapevine/bff-core/presence/presence.ts';
import type { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { maxForwardedHeaderBytes } from '@grapevine/shared/contracts/headers.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { offeredProtocols } from '@grapevine/shared/http/offer-http2.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { createInternalServer } from '@grapevine/shared/http/tls-server.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { bffProbes } from '@grapevine/shared/run-service/health.ts';
import { PacedRequests } from '@grapevine/shared/run-service/paced-requests.ts';
import { traceRequests } from '@grapevine/shared/telemetry/tracing/trace-requests.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import type { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import { auditService } from './audit/service.ts';
import { clusterService } from './cluster/service.ts';
import { Audit } from './generated/grapevine/v1/audit_pb.ts';
import { Cluster } from './generated/grapevine/v1/cluster_pb.ts';
import { Messages } from './generated/grapevine/v1/messages_pb.ts';
import { Presence as PresenceService } from './generated/grapevine/v1/presence_pb.ts';
import { Queues } from './generated/grapevine/v1/queues_pb.ts';
import { Revocations } from './generated/grapevine/v1/revocations_pb.ts';
import { Health } from './generated/grpc/health/v1/health_pb.ts';
import { ServerReflection } from './generated/grpc/reflection/v1/reflection_pb.ts';
import { healthService } from './health.ts';
import { messagesService } from './messages/service.ts';
import type { StreamPorts } from './messages/stream-ports.ts';
import { presenceService } from './presence/service.ts';
import { queuesService } from './queues/service.ts';
import { reflectionService } from './reflection.ts';
import { revocationsService } from './revocations/service.ts';
import { observeCalls } from './rpc/observe-calls.ts';
import { rpcHandler } from './rpc/rpc-handler.ts';
import { serveHttp2 } from './rpc/serve-http2.ts';

export interface ServerLimits extends Pick<StreamPorts, 'heartbeatMs' | 'slowReaderMs' | 'requestTimeoutMs'> {
  readonly maxRequestBytes: number;
}

export interface ServerPorts {
  readonly cluster: ClusterClient;
  readonly presence: Presence;
  readonly quotas: Quotas;
  /** Verifies identity headers from the gateway. */
  readonly verifier: IdentityVerifier;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly registry: Registry;
  readonly random: Random;
  readonly limits: ServerLimits;
  /** Aborted when the service stops, to end streams. */
  readonly closing: AbortSignal;
  /** Lets requests wait longer for CPU time; see `PacedRequests`. */
  readonly maxWaitMs?: number;
  /** Certificates, if gateways have to use TLS. */
  readonly tls?: MutualTls | undefined;
  /** Receives spans; undefined if tracing is off. */
  readonly tracing?: Tracing | undefined;
}

/**
 * Longer than the gateway keeps an idle connection: if this side closed first, a request could meet a closed socket.
 */
const keepAliveTimeoutMs = 65_000;

/** Anybody may call the public services, and has no quota. Their requests have at most two names. */
const publicLimits = { readMaxBytes: 2_048 };

export interface RpcServer {
  /** Not started yet. */
  readonly server: Server;
  /** Asks clients to use another connection for their next calls. */
  readonly drain: () => void;
}

/** Creates the server for services: HTTP/1.1 and HTTP/2 on the same port. */
export function createRpcServer(ports: ServerPorts): RpcServer {
  const { cluster, verifier, clock, logger, registry, limits } = ports;
  const publicServices = new Set([Health.typeName, ServerReflection.typeName]);
  const ownServices = [Messages, Queues, PresenceService, Revocations, Audit, Cluster];
  const services = new Set(ownServices.map(({ typeName }) => typeName));
  const serveCall = rpcHandler({
    routes: (router) => {
      router
        .service(Messages, messagesService({ ...ports, ...limits }))
        .service(Queues, queuesService({ ...ports, ...limits }))
        .service(PresenceService, presenceService({ ...ports, ...limits }))
        .service(Revocations, revocationsService(cluster))
        .service(Audit, auditService(cluster))
        .service(Cluster, clusterService(cluster))
        .service(Health, healthService({ ...ports, services }), publicLimits)
        .service(ServerReflection, reflectionService([...ownServices, Health, ServerReflection]), publicLimits);
    },
    publicServices,
    // Many tools still ask for the earlier version of reflection, which differs only in its name.
    aliases: {
      '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo':
        '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    },
    verifier,
    clock,
    quotas: ports.quotas,
    maxRequestBytes: limits.maxRequestBytes,
    observe: observeCalls(logger, clock, registry),
  });
  const trace = traceRequests(ports.tracing);
  const internal = new Map([...bffProbes(ports), ...gatewayEndpoints(ports)]);
  const abandoned = new AbandonedWrites();
  const paced = new PacedRequests(registry, { maxWaitMs: ports.maxWaitMs, checks: [`/${Health.typeName}/Check`] });
  const app = paced.before(
    abandoned.dropBefore((request, response) => {
      const serve = internal.get(request.url ?? '');
      if (serve === undefined) trace(request, response, () => serveCall(request, response));
      else serve(request, response).catch((error: unknown) => sendProblem(request, response, error));
    }),
    serveCall,
  );
  // A stream of messages may take any time to arrive.
  const httpLimits = {
    keepAliveTimeout: keepAliveTimeoutMs,
    requestTimeout: 0,
    maxHeaderSize: maxForwardedHeaderBytes,
  };
  const server = paced.watch(abandoned.watch(createInternalServer(httpLimits, app, ports.tls, offeredProtocols)));
  return { server, drain: serveHttp2(server, app) };
}
