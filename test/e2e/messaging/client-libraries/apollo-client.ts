import { ApolloClient, ApolloLink, CombinedGraphQLErrors, gql, HttpLink, InMemoryCache } from '@apollo/client';
import { GraphQLWsLink } from '@apollo/client/link/subscriptions';
import { codesOf, type LibrarySetup, type OperationOutcome } from './library.ts';
import { webSocketClient } from './web-socket.ts';

/** Version 4. Queries and mutations by HTTP, subscriptions over one WebSocket. */
export const apolloClient: LibrarySetup = (cluster) => {
  const socket = webSocketClient(cluster);
  const http = new HttpLink({
    uri: `${cluster.gateway}/web/graphql`,
    headers: { authorization: `Bearer ${cluster.tokens.web}` },
  });
  const client = new ApolloClient({
    cache: new InMemoryCache(),
    link: ApolloLink.split(({ operationType }) => operationType === 'subscription', new GraphQLWsLink(socket), http),
  });
  const outcome = ({ data, error }: { data?: unknown; error?: unknown }): OperationOutcome => {
    if (error !== undefined && !CombinedGraphQLErrors.is(error)) throw error;
    return { data, codes: codesOf(error?.errors) };
  };
  return {
    name: 'Apollo Client 4',
    run: async (kind, document, variables) =>
      outcome(
        kind === 'query'
          ? await client.query({ query: gql(document), variables, errorPolicy: 'all', fetchPolicy: 'no-cache' })
          : await client.mutate({ mutation: gql(document), variables, errorPolicy: 'all' }),
      ),
    subscribe(document, variables, { next, ended }) {
      const results = client.subscribe({ query: gql(document), variables, errorPolicy: 'all' });
      const subscription = results.subscribe({
        next: (result) => {
          if (result.error === undefined || CombinedGraphQLErrors.is(result.error)) next(outcome(result));
          else ended();
        },
        error: ended,
        complete: ended,
      });
      return () => subscription.unsubscribe();
    },
    dispose() {
      client.stop();
      void socket.dispose();
    },
  };
};
