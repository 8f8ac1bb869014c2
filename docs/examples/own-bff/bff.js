import { createServer } from 'node:http';
import DataLoader from 'dataloader';
import { callerClients } from 'grapevine/server';
import { GraphQLError } from 'graphql';
import { createSchema, createYoga, maskError } from 'graphql-yoga';

const { GATEWAY = 'http://127.0.0.1:8080', USERS = 'http://127.0.0.1:3001', PORT = 3000 } = process.env;
const clientFor = callerClients({ gateway: GATEWAY, upstream: 'shop' });

const typeDefs = `
  type Message { id: ID!, text: String!, authorName: String }
  type Query { room(name: String!): [Message!]! }
  type Mutation { say(room: String!, text: String!): ID! }
`;
const resolvers = {
  Query: {
    room: async (_, { name }, { grapevine }) => (await grapevine.messages(`rooms/${name}`, { last: 50 })).messages,
  },
  Mutation: {
    say: async (_, { room, text }, { grapevine }) => (await grapevine.publish(`rooms/${room}`, text)).id,
  },
  Message: {
    text: ({ body }) => (typeof body === 'string' ? body : JSON.stringify(body)),
    authorName: ({ author }, _, { names }) => names.load(author),
  },
};

/** One request to the user service for all authors of a page. */
async function namesOf(ids) {
  const response = await fetch(`${USERS}/names`, { method: 'POST', body: JSON.stringify(ids) });
  if (!response.ok) throw new Error(`The user service responded with ${response.status}.`);
  return response.json();
}

/** Grapevine's errors reach the client with their codes. All others stay hidden. */
function withCode(error, ...rest) {
  const { name, message, code } = error.originalError ?? error;
  if (name !== 'GrapevineError' && name !== 'IdentityError') return maskError(error, ...rest);
  return new GraphQLError(message, { path: error.path, extensions: { code } });
}

const yoga = createYoga({
  graphqlEndpoint: '/shop/graphql',
  healthCheckEndpoint: '/readyz',
  schema: createSchema({ typeDefs, resolvers }),
  context: async ({ request }) => ({ grapevine: await clientFor(request), names: new DataLoader(namesOf) }),
  maskedErrors: { maskError: withCode },
});
createServer(yoga).listen(PORT, '127.0.0.1', () => console.log(`The BFF listens on port ${PORT}.`));
