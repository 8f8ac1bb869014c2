/** A room as the guide of release 0.5.0 builds it: a query and `subscribeToMore`. It runs in Node and in browsers. */

import type * as Apollo from '@apollo/client';
import { resumeSubscriptions } from '@grapevine/client/apollo/link.ts';
import { createClient } from 'graphql-ws';

export interface Page {
  readonly messages: { readonly edges: readonly { readonly node: { readonly id: string; readonly body: string } }[] };
}
interface Added {
  readonly messageAdded: { readonly message: Page['messages']['edges'][number]['node'] };
}

/** `apollo`: the exports of version 3 or 4. */
export function apolloRooms(apollo: typeof Apollo, gateway: string, token: string, forQueries = gateway) {
  const { ApolloClient, ApolloLink, gql, HttpLink, InMemoryCache, Observable } = apollo;
  const headers = { authorization: `Bearer ${token}` };
  const url = `${gateway}/web/graphql`;
  const socket = createClient({ url: url.replace('http', 'ws'), connectionParams: headers });
  const resuming = new ApolloLink(resumeSubscriptions(socket, Observable));
  const link = ApolloLink.from([resuming, new HttpLink({ uri: `${forQueries}/web/graphql`, headers })]);
  const client = new ApolloClient({ cache: new InMemoryCache(), link });
  const page = gql`query ($topic: String!, $last: Int!) {
    messages(topic: $topic, last: $last) { edges { node { id body } } } }`;
  const added = gql`subscription ($topic: String!) { messageAdded(topic: $topic) { message { id body } } }`;

  function open(topic: string, show: (bodies: string[]) => void, last = 50, onError = console.error) {
    const query = client.watchQuery<Page>({ query: page, variables: { topic, last } });
    const watching = query.subscribe({
      next: ({ data, error }) =>
        error ? onError(error) : show(data?.messages?.edges?.map((edge) => `${edge?.node?.body}`) ?? []),
      error: onError,
    });
    const follow = (): (() => void) =>
      query.subscribeToMore<Added>({
        document: added,
        variables: { topic },
        updateQuery: (previous, { subscriptionData }) => {
          const { messages } = previous as Page;
          const edge = { __typename: 'MessageEdge', node: subscriptionData.data.messageAdded.message };
          return { messages: { ...messages, edges: [...messages.edges, edge] } };
        },
      });
    return { follow, query, close: () => watching.unsubscribe() };
  }
  return { client, socket, added, open };
}
