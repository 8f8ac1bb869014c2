import assert from 'node:assert/strict';
import type { Transport } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { graphqlWay, mobileGraphqlWay, nestedGraphqlWay } from '../../messaging/ways/graphql.ts';
import { restWay } from '../../messaging/ways/rest.ts';
import { rpcWay } from '../../messaging/ways/rpc.ts';
import type { Api, Call, Reply, Way } from '../../messaging/ways/way.ts';

/** Calls the operations of all APIs, over an HTTP/2 connection of its own for gRPC. It never retries. */
export class GatewayClient implements Disposable {
  readonly grpc: Transport;
  readonly #session: Http2SessionManager;
  readonly #ways: Promise<readonly Way[]>;

  constructor(gateway: string) {
    // The gateway's cache would merge equal reads, so that only one reaches a BFF.
    const headersFor = (token: string) => ({ authorization: `Bearer ${token}`, 'cache-control': 'no-store' });
    const door = { url: gateway, headersFor };
    // By default, Node's client refuses responses while 10 MB of its own requests wait to be sent.
    this.#session = new Http2SessionManager(gateway, {}, { maxSessionMemory: 100 });
    this.grpc = createGrpcTransport({ baseUrl: gateway, sessionManager: this.#session });
    // The first way that has an entry is used, so only subscriptions go over WebSockets.
    const overHttp = [
      restWay(door),
      graphqlWay(door, 'POST'),
      graphqlWay(door, 'WebSocket'),
      nestedGraphqlWay(door),
      mobileGraphqlWay(door),
    ];
    this.#ways = rpcWay(door, this.grpc, 'gRPC').then((rpc) => [...overHttp, rpc]);
  }

  /** If there is no response, the code of the reply is the text of the error. */
  async call(api: Api, name: string, call: Call): Promise<Reply> {
    const way = (await this.#ways).find((one) => one.api === api && one.entries.has(name));
    const entry = way?.entries.get(name) ?? assert.fail(`${api} has no ${name}`);
    return entry(call).catch((error: Error) => ({ code: `${error} ${error.cause ?? ''}`.trim(), text: '' }));
  }

  [Symbol.dispose](): void {
    this.#session.abort();
  }
}
