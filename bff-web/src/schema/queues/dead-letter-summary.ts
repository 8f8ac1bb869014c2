import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import {
  type FoundLetters,
  type LetterReason,
  type LetterSummary,
  letterSearchSchema,
} from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import { deadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { builder } from '../builder.ts';
import { groupOf, inspectionRules } from './queue-group.ts';

const DeadLetterReasonType = builder.objectRef<LetterReason>('DeadLetterReason').implement({
  description: 'Dead letters whose reasons differ only in ids, numbers and mail addresses.',
  fields: (t) => ({
    pattern: t.exposeString('pattern', {
      description:
        'The start of their reason, with `#` in place of what differs; `(encrypted)` for all sealed reasons.',
    }),
    count: t.exposeInt('count'),
    firstFailedAt: t.field({ type: 'DateTime', resolve: ({ firstMs }) => firstMs }),
    lastFailedAt: t.field({ type: 'DateTime', resolve: ({ lastMs }) => lastMs }),
    example: t.exposeString('example', { description: 'The reason of the newest one.' }),
    exampleJobId: t.exposeID('exampleJobId', { nullable: true, description: 'The `originalId` of the newest one.' }),
  }),
});

const DeadLetterSummaryType = builder.objectRef<LetterSummary>('DeadLetterSummary').implement({
  fields: (t) => ({
    count: t.exposeInt('count', { description: 'Number of dead letters that were counted.' }),
    complete: t.exposeBoolean('isComplete', {
      description: 'False if only the oldest were counted: 100,000, or as many as the node has read in 5 s.',
    }),
    snapshot: t.exposeString('snapshot', {
      nullable: true,
      description: 'Names the counted dead letters, and none that arrives later. Null if there are none.',
    }),
    reasons: t.expose('reasons', { type: [DeadLetterReasonType], description: 'The 20 most frequent ones.' }),
  }),
});

const DeadLetterIdsType = builder.objectRef<FoundLetters>('DeadLetterIds').implement({
  fields: (t) => ({
    ids: t.exposeIDList('ids', { description: 'Up to 100, oldest first. It can be empty although more follow.' }),
    next: t.exposeString('next', { nullable: true, description: 'Pass it as `after`; null at the end.' }),
  }),
});

/** The cost is high, because a node may read dead letters for seconds to make one summary. */
const rules = { ...inspectionRules, cost: 100 };

builder.queryFields((t) => ({
  deadLetterSummary: t.field({
    type: DeadLetterSummaryType,
    description: 'Counts the dead letters of a group by their reasons.',
    args: { group: t.arg.string({ required: true }) },
    extensions: { ...rules },
    resolve: async (_root, { group }, { cluster, caller }) =>
      cluster.call(caller, 'summarizeDeadLetters', { group: deadLetterTopic(groupOf(group)) }),
  }),
  deadLetterIds: t.field({
    type: DeadLetterIdsType,
    description:
      'The dead letters that a summary has counted and that are left, for `redriveDeadLettersById` and `discardDeadLettersById`.',
    args: {
      group: t.arg.string({ required: true }),
      snapshot: t.arg.string({ required: true }),
      reason: t.arg.string({ description: 'Only those with this `pattern`, or with the pattern of this reason.' }),
      after: t.arg.string(),
    },
    extensions: { ...rules },
    resolve: async (_root, { group, snapshot, reason, after }, { cluster, caller }) => {
      const search = { snapshot, reason: reason ?? undefined, after: after ?? undefined };
      return cluster.call(caller, 'findDeadLetters', {
        group: deadLetterTopic(groupOf(group)),
        ...parseInput(letterSearchSchema, search, 'arguments'),
      });
    },
  }),
}));
