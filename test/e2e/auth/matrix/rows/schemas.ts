/** The schemas of topics: docs/messaging/types-and-schemas.md. */
import { allowedIf, type Rights, shownIf } from '../rights.ts';
import type { Row, Scene, Stage } from '../row.ts';

const administrators = (may: Rights) => allowedIf(may.has('cluster:admin'));
const users = (may: Rights, topic: string) =>
  shownIf(may.has('messages:read', 'messages:write', 'messages:post'), may.read(topic) || may.publish(topic));

export const schemaRows: readonly Row[] = [
  {
    name: 'list schemas',
    operations: ['listSchemas'],
    entries: { GraphQL: 'messageSchemas', REST: 'listSchemas', command: 'schema list' },
    expected: users,
    prepare: async (stage) => ({ ...(await oneSchema(stage)), shows: `"${stage.name}"` }),
  },
  {
    name: 'read a schema',
    operations: ['readSchema'],
    entries: { GraphQL: 'messageSchema', REST: 'getSchema', command: 'schema get' },
    expected: users,
    prepare: async (stage) => ({ ...(await oneSchema(stage)), shows: stage.secret }),
  },
  {
    name: 'check a message',
    operations: ['checkBody'],
    entries: { GraphQL: 'checkMessage', REST: 'checkMessage', command: 'schema check' },
    expected: users,
    prepare: oneSchema,
  },
  {
    name: 'set a schema',
    operations: ['setSchema'],
    entries: { GraphQL: 'setMessageSchema', REST: 'setSchema', command: 'schema set' },
    expected: administrators,
    prepare: (stage) => ({ values: { pattern: stage.name, schema: {}, body: '{}' }, isDone: () => hasSchema(stage) }),
  },
  {
    name: 'remove a schema',
    operations: ['setSchema'],
    entries: { GraphQL: 'removeMessageSchema', REST: 'removeSchema', command: 'schema remove' },
    expected: administrators,
    prepare: async (stage) => ({ ...(await oneSchema(stage)), isDone: async () => !(await hasSchema(stage)) }),
  },
];

async function oneSchema({ call, name: pattern, secret }: Stage): Promise<Scene> {
  await call('REST setSchema', { pattern, schema: { title: secret } });
  return { values: { pattern, body: '{}' } };
}

async function hasSchema({ call, name }: Stage): Promise<boolean> {
  const { items } = await call<{ items: { pattern: string }[] }>('REST listSchemas', {});
  return items.some(({ pattern }) => pattern === name);
}
