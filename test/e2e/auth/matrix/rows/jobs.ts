/** Working on jobs, following and cancelling them: docs/jobs/failures.md, "Who sees a job". */
import { allowedIf, type Outcome, type Rights, shownIf } from '../rights.ts';
import type { Row, Scene, Stage } from '../row.ts';
import { addJob, doneWith, finishedJob, leaseJob, stateOfJob } from './job-scenes.ts';

const workers = (may: Rights, group: string) => allowedIf(may.work(group));
const mayAsk = (may: Rights) => may.has('queues:work', 'cluster:inspect', 'messages:write', 'messages:post');

/** A call for a hidden job takes two seconds, because an unknown job might still arrive. */
const width = 24;

const reading = {
  operations: ['readJobs'],
  entries: {
    GraphQL: 'job, jobUpdates',
    REST: 'getJob',
    RPC: 'Queues/GetJob, Queues/WatchJobs',
    library: 'job.status, job.result',
    command: 'queue job',
  },
  width,
} as const;

const cancelling = {
  operations: ['cancelJob'],
  entries: {
    GraphQL: 'cancelJob',
    REST: 'cancelJob',
    RPC: 'Queues/CancelJob',
    library: 'job.cancel',
    command: 'queue cancel',
  },
  width,
} as const;

export const jobRows: readonly Row[] = [
  {
    name: 'lease a job',
    operations: ['lease', 'work', 'workBatch'],
    entries: { RPC: 'Queues/Lease, Queues/Work', library: 'queue.work' },
    expected: workers,
    async prepare(stage) {
      const id = await addJob(stage);
      const values = { group: stage.name, count: 1, credits: 1, waitMs: 20_000 };
      const isDone = async () => (await stateOfJob(stage, id)) !== 'waiting';
      return { values, shows: stage.secret, until: stage.secret, isDone };
    },
  },
  {
    name: 'settle a job',
    operations: ['settle', 'work'],
    entries: { RPC: 'Queues/Settle, Queues/Work' },
    expected: workers,
    async prepare(stage) {
      const id = await addJob(stage);
      const values = doneWith(stage, await leaseJob(stage));
      return { values, until: 'settled', isDone: async () => (await stateOfJob(stage, id)) === 'done' };
    },
  },
  {
    name: 'report on a running job',
    operations: ['extend', 'reportProgress', 'abandon', 'waitForCancellations'],
    entries: { RPC: 'Queues/Extend, Queues/ReportProgress, Queues/Abandon, Queues/WaitForCancellations' },
    expected: workers,
    async prepare(stage) {
      await addJob(stage);
      const receipt = await leaseJob(stage);
      const reports = [{ receipt, progress: '1' }];
      return { values: { group: stage.name, receipts: [receipt], reports, leaseRequest: 'another-request' } };
    },
  },
  {
    ...reading,
    name: 'read the result of a job of another author',
    expected: (may, group) => shownIf(mayAsk(may), may.inspect(group)),
    prepare: async (stage) => resultOf(stage, await finishedJob(stage)),
  },
  {
    ...reading,
    name: 'read the result of an own job',
    expected: (may, group) => shownIf(mayAsk(may), may.inspect(group) || may.publish(group)),
    charges: ['read'],
    prepare: async (stage) => resultOf(stage, await finishedJob(stage, stage.subject)),
  },
  {
    ...reading,
    name: 'ask a group for an erased message of another topic',
    entries: { ...reading.entries, library: 'job.status' },
    expected: (may, group) => shownIf(mayAsk(may), may.inspect(group) && may.read('salaries')),
    async prepare({ operator, name: group }) {
      const { id } = await operator.publish('salaries', 'text');
      await operator.erase(id);
      return { values: { group, id, ids: [id] }, shows: 'erased' };
    },
  },
  {
    name: 'follow an own job that waits',
    operations: ['readJobs', 'jobChanges'],
    entries: { GraphQL: 'jobUpdates', REST: 'getJob', RPC: 'Queues/WatchJobs' },
    width,
    expected: (may, group) => shownIf(mayAsk(may), may.inspect(group) || may.publish(group)),
    charges: ['subscription'],
    async prepare(stage) {
      const id = await addJob(stage, stage.subject);
      return { values: { group: stage.name, id, ids: [id] }, shows: 'waiting' };
    },
  },
  {
    ...cancelling,
    name: 'cancel a job of another author',
    expected: (may, group) => cancellation(may, may.inspect(group), may.work(group)),
    prepare: (stage) => cancel(stage, 'bob', true),
  },
  {
    ...cancelling,
    name: 'cancel an own job',
    expected: (may, group) =>
      cancellation(may, may.inspect(group) || may.publish(group), may.work(group) || may.write(group)),
    prepare: (stage) => cancel(stage, stage.subject, false),
  },
  {
    ...cancelling,
    name: 'cancel an own job in a group that keeps results',
    expected: (may, group) =>
      cancellation(may, may.inspect(group) || may.publish(group), may.work(group) || may.publish(group)),
    prepare: (stage) => cancel(stage, stage.subject, true),
  },
];

function resultOf({ name: group, secret }: Stage, id: string): Scene {
  return { values: { group, id, ids: [id] }, shows: secret };
}

function cancellation(may: Rights, isVisible: boolean, isAllowed: boolean): Outcome {
  if (!may.has('queues:work', 'messages:write', 'messages:post')) return 'FORBIDDEN';
  return isVisible ? allowedIf(isAllowed) : 'hidden';
}

async function cancel(stage: Stage, author: string, keepResults: boolean): Promise<Scene> {
  await stage.operator.queue(stage.name).define({ keepResults });
  const id = await addJob(stage, author);
  return { values: { group: stage.name, id }, isDone: async () => (await stateOfJob(stage, id)) === 'cancelled' };
}
