/** Every operation in the published schemas of the three APIs, each with a function that calls it through a gateway. */
import type { Transport } from '@connectrpc/connect';
import { graphqlWay } from './graphql.ts';
import { restWay } from './rest.ts';
import { rpcWay } from './rpc.ts';
import { type Entry, gatewayDoor, type Values, type Way } from './way.ts';

/**
 * Resolves with the code of the error, also that of an item in a batch, or with `ok`. A stream is read up to its first
 * event, or until `signal` aborts.
 */
export type Operation = (token: string, values: Values, signal?: AbortSignal) => Promise<string>;

/** Returns the operations by names such as `GraphQL publish`, `REST sendOutbox` and `gRPC Messages/Publish`. */
export async function publishedOperations(gateway: string, grpc: Transport): Promise<ReadonlyMap<string, Operation>> {
  const door = gatewayDoor(gateway);
  const named = (api: string, { entries }: Way): [string, Operation][] =>
    Array.from(entries, ([name, entry]) => [`${api} ${name}`, operationOf(entry)]);
  return new Map([
    // POST replaces SSE for all but subscriptions.
    ...named('GraphQL', graphqlWay(door, 'SSE')),
    ...named('GraphQL', graphqlWay(door, 'POST')),
    ...named('REST', restWay(door)),
    ...named('gRPC', await rpcWay(door, grpc, 'gRPC')),
  ]);
}

function operationOf(entry: Entry): Operation {
  return async (token, values, signal) => {
    const ended = new AbortController();
    const signals = signal === undefined ? [ended.signal] : [ended.signal, signal];
    try {
      return (await entry({ token, values, signal: AbortSignal.any(signals) })).code;
    } finally {
      ended.abort();
    }
  };
}
