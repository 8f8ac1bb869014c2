import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import type { FailedAttempt } from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import { builder } from '../builder.ts';
import { groupOf, inspectionRules } from './queue-group.ts';

const FailedAttemptType = builder.objectRef<FailedAttempt>('FailedAttempt').implement({
  fields: (t) => ({
    attempt: t.exposeInt('attempt', { description: 'Its number, from 1.' }),
    failedAt: t.field({ type: 'DateTime', resolve: ({ failedMs }) => failedMs }),
    worker: t.exposeString('worker', { description: 'The principal of its worker.' }),
    reason: t.exposeString('reason'),
    stack: t.exposeString('stack', { description: 'At most 4,000 characters; sealed if the job is.' }),
  }),
});

builder.queryField('failedAttempts', (t) =>
  t.field({
    type: [FailedAttemptType],
    description:
      'The attempts of a job whose workers sent a stack trace, newest first: the first ten, and last attempts up to 20 in all. Only for callers that may inspect the group.',
    args: { group: t.arg.string({ required: true }), id: t.arg.id({ required: true }) },
    extensions: { ...inspectionRules, cost: 10 },
    resolve: async (_root, { group, id }, { cluster, caller }) => {
      const job = { group: groupOf(group), id: parseInput(hashSchema, id, 'id') };
      return (await cluster.call(caller, 'readFailedAttempts', job)).attempts;
    },
  }),
);
