/** Steps with which the rows for work queues prepare and check their scenes. Each group has the name of its scene. */
import type { Stage } from '../row.ts';

export interface GroupState {
  readonly topics: readonly string[];
  readonly paused?: boolean;
  readonly maxDepth?: number;
  readonly depth?: string;
  readonly deadLetters?: string;
}

/** Publishes a job whose result is kept, and returns its id. */
export async function addJob({ call, name, secret }: Stage, author = 'bob', topic = name): Promise<string> {
  const job = { topic, body: secret, headers: { 'keep-result': 'true' } };
  return (await call<{ id: string }>('REST publish', job, author)).id;
}

/** Leases the next job, and returns its receipt. */
export async function leaseJob({ call, name: group }: Stage): Promise<string> {
  const { jobs } = await call<{ jobs: [{ receipt: string }] }>('RPC Queues/Lease', { group, count: 1, waitMs: 20_000 });
  return jobs[0].receipt;
}

/** The values that settle a job as done, with the secret as its result. */
export function doneWith({ name: group, secret }: Stage, receipt: string) {
  return { group, settlements: [{ receipt, outcome: 1, result: JSON.stringify(secret) }] };
}

/** Adds a job and finishes it. Returns its id. */
export async function finishedJob(stage: Stage, author?: string, topic?: string): Promise<string> {
  const id = await addJob(stage, author, topic);
  await stage.call('RPC Queues/Settle', doneWith(stage, await leaseJob(stage)));
  return id;
}

/** Adds a job and rejects it, with the secret as reason and stack. Returns its id. */
export async function rejectedJob(stage: Stage, author?: string): Promise<string> {
  const { call, name: group, secret } = stage;
  const id = await addJob(stage, author);
  const failure = { receipt: await leaseJob(stage), outcome: 3, reason: secret, stack: secret };
  await call('RPC Queues/Settle', { group, settlements: [failure] });
  return id;
}

/** Adds a job and rejects it. Returns the id of its dead letter. */
export async function deadLetter(stage: Stage): Promise<string> {
  const { operator, name: group } = stage;
  await rejectedJob(stage);
  const { messages } = await operator.messages(`${group}.dead`);
  return String(messages[0]?.id);
}

export async function stateOfJob({ call, name: group }: Stage, id: string): Promise<string> {
  return (await call<{ state: string }>('REST getJob', { group, id })).state;
}

export function stateOfGroup({ call, name: group }: Stage): Promise<GroupState> {
  return call('RPC Queues/Inspect', { group });
}
