import { ApolloClient, gql, HttpLink, InMemoryCache, split } from 'apollo-client-3/core/index.js';
import { GraphQLWsLink } from 'apollo-client-3/link/subscriptions/index.js';
import { getMainDefinition } from 'apollo-client-3/utilities/index.js';
import { type LibrarySetup, outcomeOf } from './library.ts';
import { webSocketClient } from './web-socket.ts';

/** Version 3, which accepts any media type and treats a status other than 200 as a network error. */
export const apolloClient3: LibrarySetup = (cluster) => {
  const socket = webSocketClient(cluster);
  const http = new HttpLink({
    uri: `${cluster.gateway}/web/graphql`,
    headers: { authorization: `Bearer ${cluster.tokens.web}` },
  });
  const client = new ApolloClient({
    cache: new InMemoryCache(),
    link: split(
      ({ query }) => {
        const definition = getMainDefinition(query);
        return definition.kind === 'OperationDefinition' && definition.operation === 'subscription';
      },
      new GraphQLWsLink(socket),
      http,
    ),
    defaultOptions: {
      query: { errorPolicy: 'all', fetchPolicy: 'no-cache' },
      mutate: { errorPolicy: 'all' },
    },
  });
  return {
    name: 'Apollo Client 3',
    run: async (kind, document, variables) =>
      outcomeOf(
        kind === 'query'
          ? await client.query({ query: gql(document), variables })
          : await client.mutate({ mutation: gql(document), variables }),
      ),
    subscribe(document, variables, { next, ended }) {
      const results = client.subscribe({ query: gql(document), variables, errorPolicy: 'all' });
      const subscription = results.subscribe({
        next: (result) => next(outcomeOf(result)),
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
