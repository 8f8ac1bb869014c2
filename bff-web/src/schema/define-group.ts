import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import {
  groupSettingsSchema,
  replayRequestSchema,
  withNodeNames,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import { builder } from './builder.ts';
import { groupOf, QueueGroupType, queueRules } from './queue-group.ts';
import { givenFilter, SelectionFilterInput } from './selection.ts';

const RateLimitInput = builder.inputType('RateLimitInput', {
  description: 'All workers of a group together get at most `jobs` in any `perMs` milliseconds. Every attempt counts.',
  fields: (t) => ({
    jobs: t.int({ required: true, description: '1 to 100,000.' }),
    perMs: t.int({ required: true, description: 'At most a day.' }),
  }),
});

builder.mutationFields((t) => ({
  defineQueueGroup: t.field({
    type: QueueGroupType,
    description:
      'Changes the settings of a group. Those that are left out stay as they are. Topics, filter and order cannot change once the group has delivered messages.',
    args: {
      name: t.arg.string({ required: true }),
      topics: t.arg.stringList({ description: 'At most 16. Default: the topic with the name of the group.' }),
      filter: t.arg({
        type: SelectionFilterInput,
        description: 'The group skips other messages. With `topics` and without `filter`, it has none.',
      }),
      ordered: t.arg.boolean({
        description: 'Delivers messages with the same key in order, one at a time. Default: false.',
      }),
      orderAcrossAuthors: t.arg.boolean({
        description:
          'Orders jobs by their key, ignoring the prefix of the author: `~ada~A1`, `~bob~A1` and `A1` are one key, which workers get as `A1`. Implies `ordered`. Default: false.',
      }),
      maxAttempts: t.arg.int({
        description: 'After this many failed attempts, a message becomes a dead letter. Default: 5.',
      }),
      maxInFlight: t.arg.int({
        description: 'Messages that workers can have at the same time: 1 to 1,000. Default: 1,000.',
      }),
      rateLimit: t.arg({ type: RateLimitInput, description: 'Null ends the limit. Default: none.' }),
      maxDepth: t.arg.int({
        description:
          'With about so many unsettled messages, publishes to its topics fail with `QUEUE_FULL`. Null ends the limit. Default: none.',
      }),
      keepResults: t.arg.boolean({
        description: 'Keeps the results of all jobs, also of those that do not ask for it. Default: false.',
      }),
      paused: t.arg.boolean({ description: 'Lets its messages wait. Workers can still settle those that they have.' }),
      skipBefore: t.arg({
        type: 'DateTime',
        description: 'A new group skips messages that were published before this time. Other groups ignore it.',
      }),
    },
    extensions: { ...queueRules, cost: 10 },
    resolve: async (_root, { name, ...args }, { cluster, caller }) => {
      const group = groupOf(name);
      const given = withNodeNames({
        topics: args.topics ?? undefined,
        filter: givenFilter(args.filter),
        ordered: args.ordered ?? undefined,
        orderAcrossAuthors: args.orderAcrossAuthors ?? undefined,
        maxAttempts: args.maxAttempts ?? undefined,
        maxInFlight: args.maxInFlight ?? undefined,
        rateLimit: args.rateLimit,
        maxDepth: args.maxDepth,
        keepResults: args.keepResults ?? undefined,
        paused: args.paused ?? undefined,
        skipBeforeMs: args.skipBefore?.getTime(),
      });
      await cluster.call(caller, 'defineGroup', {
        group,
        ...parseInput(groupSettingsSchema, given, 'defineQueueGroup'),
      });
      return cluster.call(caller, 'inspectGroup', { group: name, limit: 1 });
    },
  }),
  removeQueueGroup: t.field({
    type: 'String',
    description:
      'Removes a group and returns its name. Its messages are not delivered any more, and retention can erase them. Its workers get `NO_GROUP` until it is defined again; it then starts as a new group.',
    args: { name: t.arg.string({ required: true }) },
    extensions: { ...queueRules, cost: 10 },
    resolve: async (_root, { name }, { cluster, caller }) => {
      await cluster.call(caller, 'removeGroup', { group: groupOf(name) });
      return name;
    },
  }),
  replayQueueGroup: t.field({
    type: QueueGroupType,
    description: 'Delivers every message once more that was published since a time, as if it had never been delivered.',
    args: { name: t.arg.string({ required: true }), from: t.arg({ type: 'DateTime', required: true }) },
    extensions: { ...queueRules, cost: 10 },
    resolve: async (_root, { name, from }, { cluster, caller }) => {
      const request = parseInput(replayRequestSchema, { fromMs: from.getTime() }, 'replayQueueGroup');
      await cluster.call(caller, 'replayGroup', { group: groupOf(name), ...request });
      return cluster.call(caller, 'inspectGroup', { group: name, limit: 1 });
    },
  }),
}));
