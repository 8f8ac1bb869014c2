import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import {
  maxMessagesListed,
  maxRangesListed,
  type OriginRepair,
  type RepairReport,
  type RewrittenRecords,
  repairRequestSchema,
  type SetAsideReport,
} from '@grapevine/shared/contracts/cluster/repair.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { builder } from '../builder.ts';

const RepairStateType = builder.enumType('RepairState', {
  values: {
    sound: { description: 'Nothing was corrupted.' },
    mended: { description: 'All corruption was repaired.' },
    damaged: { description: 'Some corruption remains, or would be repaired after a dry run.' },
    forked: {
      description:
        'There is another signed history of this log. Nothing was changed, because an operator must decide which one stays.',
    },
    adopted: { description: 'Another history has replaced the node’s own.' },
    unfinished: { description: 'No corruption remains so far, but not everything has been checked.' },
  } as const,
});

const CorruptedRangeType = builder.objectRef<OriginRepair['left'][number]>('DamagedStretch').implement({
  description: 'A corrupted range of a log.',
  fields: (t) => ({
    firstSeq: t.expose('firstSeq', { type: 'BigInt' }),
    endSeq: t.expose('endSeq', { type: 'BigInt', description: 'The first entry after the range.' }),
    damage: t.exposeString('damage', { description: 'What is corrupted.' }),
    why: t.exposeString('why', { description: 'Why the range is not repaired; in a dry run, what a repair would do.' }),
  }),
});

const RepairForkType = builder.objectRef<NonNullable<OriginRepair['fork']>>('RepairFork').implement({
  description: 'Where two histories of one log differ.',
  fields: (t) => ({
    seq: t.expose('seq', { type: 'BigInt', description: 'The first entry that differs.' }),
    own: t.exposeID('own', { description: 'Id of this entry at the node.' }),
    other: t.exposeID('other', { description: 'Id of this entry at `peer`.' }),
    peer: t.exposeID('peer'),
  }),
});

const SetAsideMessageType = builder.objectRef<SetAsideReport['messages'][number]>('SetAsideMessage').implement({
  fields: (t) => ({
    seq: t.expose('seq', { type: 'BigInt' }),
    id: t.exposeID('id'),
    topic: t.exposeString('topic'),
    author: t.exposeString('author'),
  }),
});

const RewrittenRecordsType = builder.objectRef<RewrittenRecords>('RewrittenRecords').implement({
  description: 'What a node has written again in its own log, because only its replaced history had it.',
  fields: (t) => ({
    revocations: t.expose('revocations', { type: 'BigInt' }),
    erasures: t.expose('erasures', { type: 'BigInt', description: 'The number of erased messages.' }),
  }),
});

const SetAsideType = builder.objectRef<SetAsideReport>('SetAside').implement({
  description: 'A replaced history of a node, and the directory that it was saved to.',
  fields: (t) => ({
    peer: t.exposeID('peer', { description: 'Name of the member whose history replaced it.' }),
    folder: t.exposeString('folder', { description: "Path within the node's data directory." }),
    firstSeq: t.expose('firstSeq', {
      type: 'BigInt',
      description: 'The first entry that is missing in the other history.',
    }),
    endSeq: t.expose('endSeq', { type: 'BigInt', description: 'The first entry after the range.' }),
    messages: t.expose('messages', {
      type: [SetAsideMessageType],
      description: `The first of these messages, at most ${maxMessagesListed}; the directory contains all of them.`,
    }),
    rewritten: t.expose('rewritten', { type: RewrittenRecordsType }),
  }),
});

const OriginRepairType = builder.objectRef<OriginRepair>('OriginRepair').implement({
  fields: (t) => ({
    origin: t.exposeID('origin'),
    state: t.expose('state', { type: RepairStateType }),
    size: t.expose('size', { type: 'BigInt', description: 'Entries in the log.' }),
    checked: t.expose('checked', { type: 'BigInt', description: 'Entries that have been checked so far.' }),
    damaged: t.expose('damaged', {
      type: 'BigInt',
      description: 'Number of ranges that were in quarantine or found corrupted.',
    }),
    mended: t.expose('mended', { type: 'BigInt', description: 'Number of ranges that are repaired.' }),
    treeNodes: t.expose('treeNodes', {
      type: 'BigInt',
      description: 'Corrupted nodes of the Merkle tree, which are recomputed from the entries.',
    }),
    left: t.expose('left', {
      type: [CorruptedRangeType],
      description: `Ranges that remain corrupted, at most ${maxRangesListed}.`,
    }),
    fork: t.field({ type: RepairForkType, nullable: true, resolve: ({ fork }) => fork }),
    setAside: t.field({ type: SetAsideType, nullable: true, resolve: ({ setAside }) => setAside }),
  }),
});

const RepairReportType = builder.objectRef<RepairReport>('RepairReport').implement({
  description: 'Result of a repair.',
  fields: (t) => ({
    node: t.exposeID('node'),
    dryRun: t.exposeBoolean('dryRun'),
    complete: t.exposeBoolean('complete', {
      description:
        'Whether everything has been checked. If not, a repair continues in the background; a dry run stops.',
    }),
    indexes: t.exposeInt('indexes', {
      description: 'Corrupted indexes that were repaired, or would be after a dry run.',
    }),
    origins: t.expose('origins', {
      type: [OriginRepairType],
      description: 'All requested logs: forked ones first, then those with remaining corruption.',
    }),
  }),
});

/** High, because the node reads all of its stored data. */
const rules: FieldRules = { scope: operations.repair.scope, cost: 100 };

builder.mutationField('repair', (t) =>
  t.field({
    type: RepairReportType,
    description:
      'Makes a node check its stored data immediately and repair corruption with copies from its peers. Each node runs one repair at a time.',
    args: {
      node: t.arg.id({ required: true, description: 'Name of the node.' }),
      origin: t.arg.id({ description: 'Repairs only the log of this origin. Default: all logs.' }),
      from: t.arg.id({ description: 'Name of the member to fetch copies from. Default: any member.' }),
      adopt: t.arg.id({
        description:
          'Resolves forks between the node and the member with this name: replaces each forked log by that member’s history, and saves the node’s own history to a directory.',
      }),
      dryRun: t.arg.boolean({ description: 'Reports what the repair would do, without changing anything.' }),
    },
    extensions: { ...rules },
    resolve: (_root, { node, origin, from, adopt, dryRun }, { cluster, caller }) => {
      const wanted = {
        origin: origin ?? undefined,
        from: from ?? undefined,
        adopt: adopt ?? undefined,
        dryRun: dryRun ?? undefined,
      };
      return cluster.callAt(caller, node, 'repair', parseInput(repairRequestSchema, wanted, 'repair'));
    },
  }),
);
