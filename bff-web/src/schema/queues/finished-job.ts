import type { FinishedJob, FinishedJobs } from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import { builder } from '../builder.ts';
import { readCursor, readSize } from '../page-arguments.ts';
import { groupOf, inspectionRules, pageInfoOf } from './queue-group.ts';

const FinishedJobType = builder.objectRef<FinishedJob>('FinishedJob').implement({
  fields: (t) => ({
    id: t.exposeID('id', { description: 'The id of its message.' }),
    state: t.exposeString('state', { description: '`done`, `dead` or `cancelled`.' }),
    attempts: t.exposeInt('attempts', { description: 'Failed attempts.' }),
    finishedAt: t.field({ type: 'DateTime', resolve: ({ finishedMs }) => finishedMs }),
    reason: t.exposeString('reason', { nullable: true, description: 'As in `JobStatus`.' }),
    resultStart: t.exposeString('resultStart', {
      nullable: true,
      description: 'The first 200 characters of its result. `job` returns all of it.',
    }),
  }),
});

const FinishedJobPageType = builder.objectRef<FinishedJobs>('FinishedJobPage').implement({
  description: 'Newest first. If other groups have many results, a page can be short or empty although more follow.',
  fields: (t) => ({
    nodes: t.expose('jobs', { type: [FinishedJobType] }),
    pageInfo: t.field({ type: builder.pageInfoRef(), resolve: ({ next }) => pageInfoOf(next) }),
  }),
});

builder.queryField('finishedJobs', (t) =>
  t.field({
    type: FinishedJobPageType,
    description: 'The jobs of a group that are dead or cancelled, or are done and keep their result.',
    args: { group: t.arg.string({ required: true }), first: t.arg.int(), after: t.arg.string() },
    extensions: { ...inspectionRules, cost: 20 },
    resolve: async (_root, { group, first, after }, { cluster, caller }) => {
      const part = { limit: readSize('first', first), after: readCursor('after', after) };
      return cluster.call(caller, 'listFinishedJobs', { group: groupOf(group), ...part });
    },
  }),
);
