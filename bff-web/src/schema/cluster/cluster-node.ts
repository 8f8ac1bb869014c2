import type { NodeReport } from '@grapevine/bff-core/cluster-client/operators/consistency-report.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { type CatchUp, type DamageHistory, memberStateSchema } from '@grapevine/shared/contracts/node-api.ts';
import type { Estimate } from '@grapevine/shared/progress/progress.ts';
import { builder } from '../builder.ts';
import { AgreementType } from './agreement.ts';
import { ForkType } from './fork.ts';
import { SignedHeadType } from './inclusion-proof.ts';
import { IneligibilityType } from './ineligibility.ts';
import { DiskUsageType, PruningType } from './node-space.ts';

/** Cost of a separate request to the node. */
const headRules: FieldRules = { cost: 10 };

export const MemberStateType = builder.enumType('MemberState', {
  description: 'State of a node according to the cluster’s failure detector.',
  values: memberStateSchema.options,
});

const CatchUpType = builder.objectRef<CatchUp>('CatchUp').implement({
  description: 'Progress of a node that is far behind and streams the missing messages from a peer.',
  fields: (t) => ({
    from: t.exposeID('from', { description: 'Name of the peer.' }),
    entries: t.expose('entries', { type: 'BigInt', description: 'Messages received so far.' }),
    of: t.expose('of', { type: 'BigInt', description: 'Messages that the node lacked when the stream began.' }),
    bytesPerSecond: t.expose('bytesPerSecond', { type: 'BigInt' }),
  }),
});

const StepProgressType = builder.objectRef<Estimate>('StepProgress').implement({
  description: 'Progress of one step of work that grows with the store.',
  fields: (t) => ({
    step: t.exposeString('step', { description: 'What is done, and to what. The wording may change.' }),
    done: t.expose('done', { type: 'BigInt' }),
    total: t.expose('total', { type: 'BigInt', nullable: true, description: 'Null if it is unknown.' }),
    secondsLeft: t.expose('secondsLeft', {
      type: 'BigInt',
      nullable: true,
      description: 'Until the end of this step, at its speed so far. Null if it is unknown.',
    }),
  }),
});

const DamageHistoryType = builder.objectRef<DamageHistory>('DamageHistory').implement({
  description: 'All corruption that a node has found in its data, also before restarts, whether repaired or not.',
  fields: (t) => ({
    records: t.expose('records', { type: 'BigInt', description: 'Segments, tree nodes and records of views.' }),
    lastFoundAt: t.expose('lastFoundMs', { type: 'DateTime', nullable: true }),
  }),
});

export const ClusterNodeType = builder.objectRef<NodeReport>('ClusterNode').implement({
  fields: (t) => ({
    name: t.exposeID('name'),
    origin: t.exposeID('origin', { description: 'The log that the node writes.' }),
    state: t.expose('state', { type: MemberStateType }),
    reachable: t.exposeBoolean('reachable', { description: 'Whether the node responded to this request.' }),
    root: t.exposeString('root', {
      nullable: true,
      description: 'Root hash over all logs, in hex. Equal roots mean identical messages.',
    }),
    startedAt: t.expose('startedMs', { type: 'DateTime' }),
    version: t.exposeString('version', {
      nullable: true,
      description: 'Version of the node’s code; null if it does not respond or does not report it.',
    }),
    commit: t.exposeString('commit', { nullable: true, description: 'Commit of the node’s code.' }),
    protocol: t.int({
      description: 'Newest version of the node protocol that it supports.',
      resolve: ({ versions }) => versions.highest,
    }),
    http: t.exposeString('http', { description: 'Base URL of its API.' }),
    udp: t.exposeString('udp', { description: '`host:port` of its gossip socket.' }),
    heads: t.field({
      type: [SignedHeadType],
      nullable: true,
      description: 'The signed head of every log that the node has; null if it does not respond.',
      extensions: { ...headRules },
      resolve: async ({ name, reachable }, _args, { cluster, caller }) =>
        reachable ? (await cluster.callAt(caller, name, 'heads', {})).heads : null,
    }),
    forkEvidence: t.field({
      type: [ForkType],
      nullable: true,
      description: 'All forks that the node has recorded, open ones first; null if it does not respond.',
      extensions: { ...headRules },
      resolve: async ({ name, reachable }, _args, { cluster, caller }) =>
        reachable ? (await cluster.callAt(caller, name, 'forks', {})).forks : null,
    }),
    messages: t.expose('messages', { type: 'BigInt', nullable: true, description: 'Total number of messages.' }),
    catchUp: t.expose('catchUp', {
      type: CatchUpType,
      nullable: true,
      description: 'Progress while the node catches up; otherwise null.',
    }),
    forks: t.exposeInt('forks', {
      nullable: true,
      description: 'Number of open forks between the node’s logs and those of other nodes.',
    }),
    trouble: t.exposeString('trouble', {
      nullable: true,
      description: 'Why the node rejects messages, such as a full disk, or why it cannot be reached.',
    }),
    brokenObjects: t.exposeStringList('brokenObjects', {
      nullable: true,
      description: 'Up to ten objects of the archive that the node has found missing, corrupted or unreadable.',
    }),
    disk: t.expose('disk', {
      type: DiskUsageType,
      nullable: true,
      description: 'Null if the node does not respond or does not report it.',
    }),
    pruning: t.expose('pruning', {
      type: PruningType,
      nullable: true,
      description: 'Null if the node does not respond or does not prune.',
    }),
    agreement: t.expose('agreement', {
      type: AgreementType,
      nullable: true,
      description: 'Null if the node does not respond or does not report it.',
    }),
    voters: t.exposeIDList('voters', {
      nullable: true,
      description: 'Its `node.queues.voters`; null if it does not respond or does not report them.',
    }),
    deadPeers: t.exposeIDList('deadPeers', {
      nullable: true,
      description: 'The members that this node takes for dead; null if it does not respond.',
    }),
    unfitness: t.expose('unfitness', {
      type: IneligibilityType,
      nullable: true,
      description: 'Null if the node is eligible, does not respond or does not report it.',
    }),
    damage: t.expose('damage', {
      type: DamageHistoryType,
      nullable: true,
      description: 'Null if the node does not respond or does not report it.',
    }),
    progress: t.expose('progress', {
      type: [StepProgressType],
      nullable: true,
      description:
        'Long work that is under way, such as a repair. Null if the node does not respond or does not report it.',
    }),
    mendedViews: t.exposeInt('mendedViews', {
      nullable: true,
      description: 'Corrupted records of topics and indexes that were rebuilt from the logs since the node started.',
    }),
    quarantined: t.exposeInt('quarantined', {
      nullable: true,
      description: 'Corrupted segments that are not served until they are replaced by copies from other nodes.',
    }),
  }),
});
