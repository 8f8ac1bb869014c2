/** Publishing and erasing: docs/auth/permissions.md, "End users". */
import { randomUUID } from 'node:crypto';
import type { Values } from '../../../messaging/ways/way.ts';
import { allowedIf, type Outcome, type Rights, shownIf } from '../rights.ts';
import type { Row, Scene, Stage } from '../row.ts';

const publishing = {
  operations: ['publish', 'publishBatch'],
  entries: {
    GraphQL: 'publish, publishBatch',
    'mobile GraphQL': 'sendOutbox',
    REST: 'publish, sendOutbox',
    RPC: 'Messages/Publish, Messages/PublishStream',
    library: 'publish, publishAll, outbox, queue.add',
    command: 'publish, queue add',
  },
} as const;
/** `queue add` takes no headers and no idempotency key. */
const withOptions = { ...publishing, entries: { ...publishing.entries, command: 'publish' } };

const publishingIf = {
  operations: ['publishIf'],
  entries: {
    GraphQL: 'publishIf',
    REST: 'publishIf',
    RPC: 'Messages/PublishIf',
    library: 'publishIf, update',
    command: 'publish --if-newest=none',
  },
} as const;
/** `update` chooses its idempotency keys. */
const publishingOnceIf = { ...publishingIf, entries: { ...publishingIf.entries, library: 'publishIf' } };
const absent = { key: 'card', newest: null };

const erasing = {
  operations: ['erase'],
  entries: { GraphQL: 'eraseMessage', REST: 'eraseMessage', library: 'erase', command: 'erase' },
} as const;

export const writingRows: readonly Row[] = [
  {
    ...publishing,
    name: 'publish',
    expected: (may, topic) => allowedIf(may.publish(topic)),
    charges: ['stored'],
    prepare: (stage) => publish(stage, stage.name),
  },
  {
    ...withOptions,
    name: 'publish with a header that controls jobs',
    expected: (may, topic) => allowedIf(may.write(topic)),
    prepare: (stage) =>
      publish(stage, stage.name, { headers: { 'grapevine-group': 'none' }, header: 'grapevine-group=none' }),
  },
  {
    ...publishing,
    name: 'publish with the key of another user',
    expected: (may, topic) => allowedIf(may.write(topic)),
    prepare: (stage) => publish(stage, stage.name, { key: '~bob~status' }),
  },
  {
    ...publishing,
    name: 'publish to a topic of dead letters',
    expected: (may, name) => allowedIf(may.write(`${name}.dead`)),
    prepare: (stage) => publish(stage, `${stage.name}.dead`),
  },
  {
    ...withOptions,
    name: 'publish with the idempotency key of a message in another topic',
    expected(may, topic) {
      if (!may.write(topic)) return allowedIf(may.post(topic));
      return may.read('salaries') || may.publish('salaries') ? 'unchanged' : 'FORBIDDEN';
    },
    async prepare(stage) {
      const idempotencyKey = randomUUID();
      await stage.call('REST publish', { topic: 'salaries', body: 'first', idempotencyKey }, stage.subject);
      return publish(stage, stage.name, { idempotencyKey });
    },
  },
  {
    ...publishingIf,
    name: 'publish if a key is absent',
    expected: (may, topic) => allowedIf(may.publish(topic) && may.read(topic)),
    charges: ['stored'],
    prepare: (stage) => publish(stage, stage.name, absent),
  },
  {
    ...publishingIf,
    name: 'publish if the key of another user is absent',
    expected: (may, topic) => allowedIf(may.write(topic) && may.read(topic)),
    prepare: (stage) => publish(stage, stage.name, { ...absent, key: '~bob~status' }),
  },
  {
    ...publishingOnceIf,
    name: 'publish if a key is absent, with the idempotency key of a message in another topic',
    expected(may, topic) {
      return may.read(topic) && may.write(topic) ? 'INVALID_ARGUMENT' : allowedIf(may.read(topic) && may.post(topic));
    },
    async prepare(stage) {
      const idempotencyKey = randomUUID();
      await stage.call('REST publish', { topic: 'salaries', body: 'first', idempotencyKey }, stage.subject);
      return publish(stage, stage.name, { ...absent, idempotencyKey });
    },
  },
  {
    ...erasing,
    name: 'erase a message of another author',
    expected: (may, topic) => shownIf(may.has('messages:erase', 'messages:post'), may.erase(topic)),
    prepare: (stage) => erase(stage, 'bob'),
  },
  {
    ...erasing,
    name: 'erase an own message',
    expected: ownErasure,
    prepare: (stage) => erase(stage, stage.subject),
  },
  {
    ...erasing,
    name: 'erase an erased message',
    expected: (may, topic) => (ownErasure(may, topic) === 'allowed' ? 'unchanged' : ownErasure(may, topic)),
    async prepare(stage) {
      const { values } = await erase(stage, 'bob');
      const erased = await stage.call<{ eraseMessage: { consistencyToken: string } }>('GraphQL eraseMessage', values);
      const later = { topics: [stage.name], since: erased.eraseMessage.consistencyToken, erasures: true };
      return { values, isDone: async () => (await stage.call<{ erased: [] }>('REST sync', later)).erased.length > 0 };
    },
  },
];

function publish({ operator, secret }: Stage, topic: string, values: Values = {}): Scene {
  return {
    values: { topic, body: secret, idempotencyKey: randomUUID(), ...values },
    isDone: async () => (await operator.count(topic)).count > 0,
  };
}

function ownErasure(may: Rights, topic: string): Outcome {
  return shownIf(may.has('messages:erase', 'messages:post'), may.erase(topic) || may.post(topic));
}

async function erase({ call, operator, name: topic }: Stage, author: string): Promise<Scene> {
  const { id } = await call<{ id: string }>('REST publish', { topic, body: 'text' }, author);
  return { values: { id }, isDone: async () => (await operator.count(topic)).count === 0 };
}
