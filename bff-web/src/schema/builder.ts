import SchemaBuilder from '@pothos/core';
import RelayPlugin from '@pothos/plugin-relay';
import type { GraphContext } from '../context/graph-context.ts';

export const builder = new SchemaBuilder<{
  Context: GraphContext;
  DefaultFieldNullability: false;
  DefaultEdgesNullability: false;
  DefaultNodeNullability: false;
  Scalars: {
    ID: { Input: string; Output: string };
    BigInt: { Input: never; Output: number };
    /** Output values are milliseconds since the Unix epoch. */
    DateTime: { Input: Date; Output: number };
    JSON: { Input: unknown; Output: unknown };
  };
}>({
  plugins: [RelayPlugin],
  defaultFieldNullability: false,
  relay: {
    cursorType: 'String',
    nodeQueryOptions: false,
    nodesQueryOptions: false,
    edgesFieldOptions: { nullable: false },
    nodeFieldOptions: { nullable: false },
    pageInfoTypeOptions: { description: 'Information about adjacent pages (Relay cursor connections).' },
  },
});

builder.queryType({ description: 'Reads. Any replica may respond; pass a consistency token to read your own writes.' });
builder.mutationType({ description: 'Writes.' });
builder.subscriptionType({
  description: 'Live data, over server-sent events (Accept: text/event-stream) or a WebSocket (graphql-transport-ws).',
});
