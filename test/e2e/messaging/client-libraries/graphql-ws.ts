import { codesOf, type LibrarySetup, outcomeOf } from './library.ts';
import { webSocketClient } from './web-socket.ts';

export const graphqlWs: LibrarySetup = (cluster) => {
  const client = webSocketClient(cluster);
  return {
    name: 'graphql-ws',
    async run(_kind, query, variables) {
      try {
        const { value } = await client.iterate({ query, variables }).next();
        return outcomeOf(value ?? {});
      } catch (errors) {
        if (!Array.isArray(errors)) throw errors;
        return { data: undefined, codes: codesOf(errors) };
      }
    },
    subscribe(query, variables, { next, ended }) {
      return client.subscribe(
        { query, variables },
        {
          next: (result) => next(outcomeOf(result)),
          error: (error) => {
            if (Array.isArray(error)) next({ data: undefined, codes: codesOf(error) });
            ended();
          },
          complete: ended,
        },
      );
    },
    dispose: () => void client.dispose(),
  };
};
