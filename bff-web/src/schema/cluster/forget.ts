import { type ForgetReport, forgetNode } from '@grapevine/bff-core/cluster-client/operators/forget-node.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import type { MissingLog } from '@grapevine/shared/contracts/cluster/forget.ts';
import { nodeNameSchema } from '@grapevine/shared/contracts/cluster/repair.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { builder } from '../builder.ts';
import { MemberStateType } from './cluster-node.ts';

const MissingLogType = builder.objectRef<MissingLog>('MissingLog').implement({
  description: 'Entries that only a lost node had, as far as the others know.',
  fields: (t) => ({
    origin: t.exposeID('origin'),
    held: t.expose('held', { type: 'BigInt', description: 'Entries of this log that other nodes have.' }),
    reported: t.expose('reported', { type: 'BigInt', description: 'Entries that the lost node had.' }),
  }),
});

const ForgetReportType = builder.objectRef<ForgetReport>('ForgetReport').implement({
  fields: (t) => ({
    node: t.exposeID('node'),
    origin: t.exposeID('origin'),
    state: t.expose('state', { type: MemberStateType, description: 'The last state of the node.' }),
    dryRun: t.exposeBoolean('dryRun'),
    missing: t.expose('missing', {
      type: [MissingLogType],
      description: 'Logs of which the node reported more entries than any other node has.',
    }),
    unreached: t.exposeIDList('unreached', {
      description: 'Nodes that did not confirm it. They learn of it from the others.',
    }),
  }),
});

/** The cost covers the requests of `forget`: at most three to every node. */
const rules: FieldRules = { scope: operations.forget.scope, cost: 50 };

builder.mutationField('forget', (t) =>
  t.field({
    type: ForgetReportType,
    description:
      'Removes a node that is gone for good from the member lists of all nodes and BFFs. Its messages stay. If it starts again, it rejoins.',
    args: {
      node: t.arg.id({ required: true, description: 'Name of the node. It must be dead or have left.' }),
      dryRun: t.arg.boolean({ description: 'Reports what only this node had, without changing anything.' }),
    },
    extensions: { ...rules },
    resolve: (_root, { node, dryRun }, { cluster, caller }) =>
      forgetNode(cluster, caller, parseInput(nodeNameSchema, node, 'forget: node'), dryRun ?? false),
  }),
);
