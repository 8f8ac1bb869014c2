import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { replayRequestSchema } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { builder } from '../builder.ts';
import { readSettings, settingArguments } from './group-settings.ts';
import { groupOf, QueueGroupType, queueRules } from './queue-group.ts';

builder.mutationFields((t) => ({
  defineQueueGroup: t.field({
    type: QueueGroupType,
    description:
      'Changes the settings of a group. Those that are left out stay as they are. Topics, filter and order cannot change once the group has delivered messages.',
    args: {
      name: t.arg.string({ required: true }),
      ...settingArguments(),
    },
    extensions: { ...queueRules, cost: 10 },
    resolve: async (_root, { name, ...args }, { cluster, caller }) => {
      await cluster.call(caller, 'defineGroup', { group: groupOf(name), ...readSettings(args) });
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
