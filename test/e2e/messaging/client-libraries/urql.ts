import { type AnyVariables, Client, cacheExchange, fetchExchange, type OperationResult } from '@urql/core';
import { codesOf, type LibrarySetup, type OperationOutcome } from './library.ts';

/** Receives subscriptions as event streams with `fetch`. */
export const urql: LibrarySetup = ({ gateway, tokens }) => {
  const client = new Client({
    url: `${gateway}/web/graphql`,
    exchanges: [cacheExchange, fetchExchange],
    fetchOptions: { headers: { authorization: `Bearer ${tokens.web}` } },
    fetchSubscriptions: true,
    preferGetMethod: false,
    requestPolicy: 'network-only',
  });
  const outcome = ({ data, error }: OperationResult<unknown, AnyVariables>): OperationOutcome => {
    if (error?.networkError !== undefined) throw error.networkError;
    return { data, codes: codesOf(error?.graphQLErrors) };
  };
  return {
    name: 'urql',
    run: async (kind, document, variables) =>
      outcome(
        kind === 'query'
          ? await client.query(document, variables).toPromise()
          : await client.mutation(document, variables).toPromise(),
      ),
    subscribe(document, variables, { next, ended }) {
      const { unsubscribe } = client.subscription(document, variables).subscribe((result) => {
        if (result.error?.networkError === undefined) next(outcome(result));
        else ended();
      });
      return unsubscribe;
    },
    dispose: () => undefined,
  };
};
