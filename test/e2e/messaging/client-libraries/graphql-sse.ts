import { createClient } from 'graphql-sse';
import { type LibrarySetup, outcomeOf } from './library.ts';

/** Uses an event stream for each operation, with the library's own retries. */
export const graphqlSse: LibrarySetup = ({ gateway, tokens }) => {
  const client = createClient({
    url: `${gateway}/web/graphql`,
    headers: { authorization: `Bearer ${tokens.web}` },
  });
  return {
    name: 'graphql-sse',
    async run(_kind, query, variables) {
      const { value } = await client.iterate({ query, variables }).next();
      return outcomeOf(value ?? {});
    },
    subscribe(query, variables, { next, ended }) {
      return client.subscribe(
        { query, variables },
        { next: (result) => next(outcomeOf(result)), error: ended, complete: ended },
        // The library would subscribe again from the old position.
        { connecting: (again) => again && ended() },
      );
    },
    dispose: () => client.dispose(),
  };
};
