/** Reading and following messages: docs/auth/permissions.md, "Permissions for some topics". */
import { lobby } from '../callers.ts';
import { allowedIf, type Rights, shownIf } from '../rights.ts';
import type { Row, Scene, Stage } from '../row.ts';

const expected = (may: Rights, topic: string) => shownIf(may.has('messages:read'), may.read(topic));

export const readingRows: readonly Row[] = [
  {
    name: 'list topics',
    operations: ['listTopics'],
    entries: { GraphQL: 'topics', REST: 'listTopics', library: 'topics' },
    expected,
    prepare: async (stage) => ({ ...(await oneMessage(stage)), shows: `"${stage.name}"` }),
  },
  {
    name: 'read the first screen',
    operations: ['readOverview'],
    entries: { 'mobile GraphQL': 'overview', REST: 'readOverview' },
    expected,
    charges: ['read'],
    async prepare(stage) {
      const scene = await oneMessage(stage);
      return { ...scene, values: { ...scene.values, topics: [`${stage.name}*`] } };
    },
  },
  {
    name: 'read a page',
    operations: ['readPage', 'readTopic'],
    entries: {
      GraphQL: 'messages, topic',
      'mobile GraphQL': 'messages',
      REST: 'listMessages',
      RPC: 'Messages/List',
      library: 'messages',
      command: 'messages',
    },
    expected,
    charges: ['read'],
    prepare: oneMessage,
  },
  {
    name: 'read the state',
    operations: ['readState'],
    entries: {
      GraphQL: 'messages',
      'mobile GraphQL': 'state',
      REST: 'readState',
      RPC: 'Messages/List',
      library: 'state',
    },
    expected,
    charges: ['read'],
    async prepare(stage) {
      const scene = await oneMessage(stage);
      return { ...scene, values: { ...scene.values, newestPerKey: true } };
    },
  },
  {
    name: 'count messages',
    operations: ['countMessages', 'countUnread'],
    entries: {
      GraphQL: 'messageCount, unread',
      REST: 'countMessages, countUnread',
      RPC: 'Messages/Count',
      library: 'count',
    },
    expected,
    prepare: async (stage) => ({ ...(await oneMessage(stage)), shows: '"count":1' }),
  },
  {
    name: 'ask whether a topic may be read',
    operations: [],
    entries: { GraphQL: 'mayRead' },
    expected,
    prepare: ({ name }) => ({ values: { topic: name }, shows: '"mayRead":true' }),
  },
  {
    name: 'read a message',
    operations: ['readMessage', 'readMessages'],
    entries: { GraphQL: 'message, node', REST: 'getMessage', RPC: 'Messages/Get', library: 'message' },
    expected,
    charges: ['read'],
    prepare: oneMessage,
  },
  {
    name: 'prove a message',
    operations: ['proveMessage'],
    entries: { GraphQL: 'inclusionProof', REST: 'getProof', library: 'proof', command: 'verify' },
    expected,
    charges: ['read'],
    async prepare(stage) {
      const { values } = await oneMessage(stage);
      return { values: { ...values, origin: stage.origin }, shows: stage.origin };
    },
  },
  {
    name: 'follow messages',
    operations: ['sync', 'stream'],
    entries: {
      GraphQL: 'messageAdded',
      'mobile GraphQL': 'sync',
      REST: 'sync',
      RPC: 'Messages/Subscribe',
      library: 'subscribe',
      command: 'tail',
    },
    expected,
    charges: ['read', 'subscription'],
    async prepare({ operator, name, secret }) {
      const { consistencyToken: since } = await operator.messages(lobby, { last: 1 });
      await operator.publish(name, secret);
      const { id: until } = await operator.publish(lobby, 'last');
      return { values: { topics: [name, lobby], since }, shows: secret, until };
    },
  },
  {
    name: 'follow erasures',
    operations: ['sync', 'stream'],
    entries: { GraphQL: 'messageErased', 'mobile GraphQL': 'sync', REST: 'sync', library: 'erasures' },
    expected,
    charges: ['subscription'],
    async prepare({ operator, name }) {
      const [message, last] = [await operator.publish(name, 'text'), await operator.publish(lobby, 'last')];
      const { consistencyToken: since } = await operator.messages(lobby, { last: 1 });
      for (const { id } of [message, last]) await operator.erase(id);
      return { values: { topics: [name, lobby], since, erasures: true }, shows: message.id, until: last.id };
    },
  },
  {
    name: 'follow expiry',
    operations: ['readPage'],
    entries: { GraphQL: 'oldestMessage' },
    expected,
    charges: ['subscription'],
    async prepare(stage) {
      const { values } = await oneMessage(stage);
      return { values, shows: String(values['id']) };
    },
  },
  {
    name: 'watch messages reach the nodes',
    operations: ['members', 'stream'],
    entries: { GraphQL: 'messageSeen' },
    expected: (may) => allowedIf(may.has('cluster:read') && may.has('messages:read')),
    prepare: ({ name }) => ({ values: { topic: name } }),
  },
];

async function oneMessage({ operator, name, secret }: Stage): Promise<Scene> {
  const { id } = await operator.publish(name, secret, { key: 'k' });
  return { values: { topic: name, name, id }, shows: secret };
}
