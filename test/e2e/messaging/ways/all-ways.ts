import { join } from 'node:path';
import { createConnectTransport, createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { isGrantedScope } from '@grapevine/shared/contracts/scopes.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { decodeJwt } from 'jose';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import type { Cluster } from '../../cluster.ts';
import { commandLineWay } from './command-line.ts';
import { graphqlWay, mobileGraphqlWay } from './graphql.ts';
import { libraryWay } from './library.ts';
import { throughOwnBff } from './own-bff.ts';
import { restWay } from './rest.ts';
import { rpcWay } from './rpc.ts';
import { type Door, gatewayDoor, type Way } from './way.ts';

/**
 * Returns every way to reach a local cluster that has the settings of `startOwnBff`.
 * Four lead directly to a BFF, as an operator's own route does that
 * requires no scope: there, no check of the gateway can hide one that the BFF lacks.
 */
export async function allWays(resources: AsyncDisposableStack, cluster: Cluster): Promise<Way[]> {
  const gateway = gatewayDoor(cluster.gateway);
  const overHttp2 = ({ url }: Door) => ({
    baseUrl: url,
    httpVersion: '2' as const,
    sessionManager: resources.adopt(new Http2SessionManager(url), (one) => one.abort()),
  });
  const service = await bffDoor(cluster, 'bff-service');
  return [
    graphqlWay(gateway, 'POST'),
    graphqlWay(gateway, 'GET'),
    graphqlWay(gateway, 'SSE'),
    graphqlWay(gateway, 'WebSocket'),
    graphqlWay(gateway, 'WebSocket with connectionParams'),
    restWay(gateway),
    restWay(gateway, 'REST with names in the query', 'query'),
    mobileGraphqlWay(gateway),
    await rpcWay(gateway, createGrpcTransport(overHttp2(gateway)), 'gRPC'),
    await rpcWay(gateway, createConnectTransport({ ...overHttp2(gateway), useBinaryFormat: false }), 'Connect'),
    libraryWay(cluster.gateway),
    throughOwnBff(libraryWay(cluster.gateway), cluster.gateway),
    commandLineWay(cluster.gateway, cluster.dataDir),
    graphqlWay(await bffDoor(cluster, 'bff-web'), 'SSE', 'bff-web'),
    restWay(await bffDoor(cluster, 'bff-mobile'), 'bff-mobile'),
    mobileGraphqlWay(await bffDoor(cluster, 'bff-mobile'), 'GraphQL of bff-mobile'),
    await rpcWay(service, createGrpcTransport(overHttp2(service)), 'bff-service'),
  ];
}

/** Signs the principal and the scopes of a token as the gateway would. */
async function bffDoor(cluster: Cluster, name: string): Promise<Door> {
  const key = readIdentityKey(join(cluster.dataDir, 'secrets/edge.key'), 'edge-identity');
  const signer = new IdentitySigner(key, 'bff', systemClock);
  return {
    url: (await cluster.process(name)).http,
    headersFor(token) {
      const { sub = '', scope } = decodeJwt(token);
      return {
        [identityHeader]: signer.sign({ subject: sub, scopes: String(scope).split(' ').filter(isGrantedScope) }),
      };
    },
  };
}
