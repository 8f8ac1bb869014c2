/** Groups and their dead letters: docs/jobs/queues.md, "Permissions", and docs/jobs/failures.md. */
import { allowedIf, type Rights, shownIf } from '../rights.ts';
import type { Row, Scene, Stage } from '../row.ts';
import { addJob, deadLetter, finishedJob, rejectedJob, stateOfGroup } from './job-scenes.ts';

const workers = (may: Rights, group: string) => allowedIf(may.work(group));
const defining = {
  operations: ['defineGroup'],
  entries: {
    GraphQL: 'defineQueueGroup',
    REST: 'defineGroup',
    RPC: 'Queues/Define',
    library: 'queue.define',
    command: 'queue define',
  },
} as const;

export const groupRows: readonly Row[] = [
  {
    name: 'list groups',
    operations: ['listGroups'],
    entries: { GraphQL: 'queueGroups', REST: 'listGroups', RPC: 'Queues/ListGroups', command: 'queue list' },
    expected: (may, group) => shownIf(may.has('queues:work', 'cluster:inspect'), may.inspect(group)),
    async prepare({ operator, name }) {
      await operator.queue(name).define({ maxAttempts: 3 });
      return { values: {}, shows: `"${name}"` };
    },
  },
  {
    name: 'inspect a group',
    operations: ['inspectGroup'],
    entries: {
      GraphQL: 'queueGroup, unsettledMessages',
      REST: 'inspectGroup',
      RPC: 'Queues/Inspect',
      library: 'queue.inspect',
      command: 'queue show',
    },
    expected: (may, group) => allowedIf(may.inspect(group)),
    async prepare(stage) {
      await addJob(stage);
      return { values: namesOf(stage) };
    },
  },
  {
    ...defining,
    name: 'define a group for another topic',
    expected: (may, group) => allowedIf(may.work(group, [otherTopic(group)])),
    prepare: (stage) => ({
      values: { ...namesOf(stage), topics: [otherTopic(stage.name)] },
      isDone: async () => (await stateOfGroup(stage)).topics.includes(otherTopic(stage.name)),
    }),
  },
  {
    ...defining,
    name: 'limit the depth of a group with the name of its topic',
    expected: workers,
    prepare: (stage) => limitDepth(stage, stage.name),
  },
  {
    ...defining,
    name: 'limit the depth of a group for another topic',
    expected(may, group) {
      const topic = otherTopic(group);
      return allowedIf(may.work(group, [topic]) && (may.write(topic) || may.workOnName(topic)));
    },
    prepare: (stage) => limitDepth(stage, otherTopic(stage.name)),
  },
  {
    ...defining,
    name: 'pause a group',
    entries: { ...defining.entries, command: 'queue pause' },
    expected: workers,
    async prepare(stage) {
      await stage.operator.queue(stage.name).define({ paused: false });
      const values = { ...namesOf(stage), topics: [stage.name], paused: true };
      return { values, isDone: async () => (await stateOfGroup(stage)).paused === true };
    },
  },
  {
    ...defining,
    name: 'resume a group',
    entries: { command: 'queue resume' },
    expected: workers,
    async prepare(stage) {
      await stage.operator.queue(stage.name).define({ paused: true });
      return { values: namesOf(stage), isDone: async () => (await stateOfGroup(stage)).paused !== true };
    },
  },
  {
    name: 'replay a group',
    operations: ['replayGroup'],
    entries: {
      GraphQL: 'replayQueueGroup',
      REST: 'replayGroup',
      RPC: 'Queues/Replay',
      library: 'queue.replay',
      command: 'queue replay',
    },
    expected: workers,
    async prepare(stage) {
      await finishedJob(stage);
      const values = { ...namesOf(stage), from: '2020-01-01T00:00:00Z', fromMs: 1n };
      return { values, isDone: async () => (await stateOfGroup(stage)).depth === '1' };
    },
  },
  {
    name: 'remove a group',
    operations: ['removeGroup'],
    entries: {
      GraphQL: 'removeQueueGroup',
      REST: 'removeGroup',
      RPC: 'Queues/Remove',
      library: 'queue.remove',
      command: 'queue remove',
    },
    expected: workers,
    async prepare(stage) {
      await stage.operator.queue(stage.name).define({ maxAttempts: 3 });
      const isRemoved = (error: unknown): boolean => String(error).includes('NO_GROUP');
      return { values: namesOf(stage), isDone: () => stateOfGroup(stage).then(() => false, isRemoved) };
    },
  },
  {
    name: 'read the stack traces of an own job',
    operations: ['readFailedAttempts'],
    entries: { GraphQL: 'failedAttempts', command: 'queue stacks' },
    expected: (may, group) => allowedIf(may.inspect(group)),
    prepare: async (stage) => ({
      values: { ...namesOf(stage), id: await rejectedJob(stage, stage.subject) },
      shows: stage.secret,
    }),
  },
  {
    name: 'list finished jobs',
    operations: ['listFinishedJobs'],
    entries: { GraphQL: 'finishedJobs', command: 'queue finished' },
    expected: (may, group) => allowedIf(may.inspect(group)),
    async prepare(stage) {
      await finishedJob(stage, stage.subject);
      return { values: namesOf(stage), shows: stage.secret };
    },
  },
  {
    name: 'count dead letters by reason',
    operations: ['summarizeDeadLetters'],
    entries: { GraphQL: 'deadLetterSummary', command: 'queue reasons' },
    expected: (may, group) => allowedIf(may.inspect(`${group}.dead`)),
    async prepare(stage) {
      await deadLetter(stage);
      return { values: namesOf(stage), shows: stage.secret };
    },
  },
  {
    name: 'find counted dead letters',
    operations: ['findDeadLetters'],
    entries: { GraphQL: 'deadLetterIds' },
    expected: (may, group) => allowedIf(may.inspect(`${group}.dead`)),
    async prepare(stage) {
      const shows = await deadLetter(stage);
      type Data = { readonly deadLetterSummary: { readonly snapshot: string } };
      const { snapshot } = (await stage.call<Data>('GraphQL deadLetterSummary', namesOf(stage))).deadLetterSummary;
      return { values: { ...namesOf(stage), snapshot }, shows };
    },
  },
  {
    name: 'list dead letters',
    operations: ['inspectGroup', 'readMessages'],
    entries: {
      GraphQL: 'deadLetters',
      REST: 'listDeadLetters',
      RPC: 'Queues/ListDeadLetters',
      library: 'queue.deadLetters',
      command: 'queue dead',
    },
    expected: (may, group) => allowedIf(may.inspect(`${group}.dead`)),
    async prepare(stage) {
      await deadLetter(stage);
      return { values: namesOf(stage), shows: stage.secret };
    },
  },
  {
    name: 'redrive a dead letter',
    operations: ['leaseDeadLetter', 'publish', 'settle'],
    entries: {
      GraphQL: 'redriveDeadLetter',
      REST: 'redriveDeadLetter',
      RPC: 'Queues/RedriveDeadLetter',
      library: 'queue.redrive',
      command: 'queue redrive',
    },
    expected: redrivers,
    prepare: async (stage) => redrive(stage, { id: await deadLetter(stage) }),
  },
  {
    name: 'redrive all dead letters',
    operations: ['lease', 'publish', 'settle'],
    entries: { GraphQL: 'redriveDeadLetters', REST: 'redriveDeadLetters', command: 'queue redrive' },
    expected: redrivers,
    async prepare(stage) {
      await deadLetter(stage);
      return redrive(stage);
    },
  },
  {
    name: 'redrive selected dead letters',
    operations: ['leaseDeadLetter', 'publish', 'settle'],
    entries: { GraphQL: 'redriveDeadLettersById', command: 'queue redrive' },
    expected: redrivers,
    prepare: async (stage) => redrive(stage, { ids: [await deadLetter(stage)], reason: stage.secret }),
  },
  {
    name: 'discard selected dead letters',
    operations: ['leaseDeadLetter', 'settle'],
    entries: { GraphQL: 'discardDeadLettersById', command: 'queue discard' },
    expected: (may, group) => allowedIf(may.work(`${group}.dead`)),
    prepare: async (stage) => ({
      values: { ...namesOf(stage), ids: [await deadLetter(stage)], reason: stage.secret },
      isDone: async () => (await stateOfGroup(stage)).deadLetters === undefined,
    }),
  },
  {
    name: 'discard a dead letter',
    operations: ['leaseDeadLetter', 'settle'],
    entries: {
      GraphQL: 'discardDeadLetter',
      REST: 'discardDeadLetter',
      RPC: 'Queues/DiscardDeadLetter',
      library: 'queue.discard',
      command: 'queue discard',
    },
    expected: (may, group) => allowedIf(may.work(`${group}.dead`)),
    prepare: async (stage) => ({
      values: { ...namesOf(stage), id: await deadLetter(stage) },
      isDone: async () => (await stateOfGroup(stage)).deadLetters === undefined,
    }),
  },
];

/** GraphQL calls a group `name` where the group itself is the subject. */
function namesOf({ name }: Stage) {
  return { group: name, name };
}

/** Returns a topic that `acme:*` selects, but no pattern that begins with the name of the group. */
function otherTopic(group: string): string {
  return group.replace('acme:', 'acme:other/');
}

function limitDepth(stage: Stage, topic: string): Scene {
  return {
    values: { ...namesOf(stage), topics: [topic], maxDepth: 1 },
    isDone: async () => (await stateOfGroup(stage)).maxDepth === 1,
  };
}

function redrivers(may: Rights, group: string) {
  return allowedIf(may.work(group) && may.work(`${group}.dead`) && may.write(group));
}

function redrive(stage: Stage, values = {}): Scene {
  const { operator, name } = stage;
  return { values: { ...namesOf(stage), ...values }, isDone: async () => (await operator.count(name)).count > 1 };
}
