import {
  auditNodes,
  checkpointOf,
  headsPage,
  prefixProof,
  statementOf,
} from '@grapevine/bff-core/cluster-client/operators/audit-calls.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import {
  type AuditNode,
  auditScopes,
  type Checkpoint,
  type FullStatement,
  type HeadsPage,
  headsAfter,
  headsRequestSchema,
  logRequestSchema,
  type PrefixProof,
  proofRequestSchema,
  statementRequestSchema,
} from '@grapevine/shared/contracts/cluster/audit.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { requireScope } from '@grapevine/shared/identity/identity.ts';
import { builder } from '../builder.ts';
import { MemberStateType } from './cluster-node.ts';
import { SignedHeadType } from './inclusion-proof.ts';

const AuditNodeType = builder.objectRef<AuditNode>('AuditNode').implement({
  description: 'A node as auditors see it.',
  fields: (t) => ({
    name: t.exposeString('name'),
    origin: t.exposeID('origin', { description: 'The log that the node writes.' }),
    state: t.expose('state', { type: MemberStateType }),
  }),
});

const HeadsPageType = builder.objectRef<HeadsPage>('HeadsPage').implement({
  fields: (t) => ({
    items: t.expose('items', { type: [SignedHeadType], description: 'In the order of their origins.' }),
    next: t.exposeID('next', { nullable: true, description: 'The after of the next page; null on the last one.' }),
  }),
});

const ConsistencyProofType = builder.objectRef<PrefixProof>('ConsistencyProof').implement({
  description: 'Proves that a log begins with an earlier state of it (RFC 6962 section 2.1.2).',
  fields: (t) => ({
    root: t.exposeString('root', { description: 'The root of the earlier state at this node, in hex.' }),
    path: t.exposeStringList('path', { description: 'Hashes in hex.' }),
  }),
});

const CheckpointType = builder.objectRef<Checkpoint>('Checkpoint').implement({
  description: 'A head in the format of C2SP, signed by the node that returned it.',
  fields: (t) => ({
    note: t.exposeString('note', { description: 'The checkpoint as a signed note.' }),
    verifierKey: t.exposeString('verifierKey', { description: 'The key of the node, as NAME+ID+KEY.' }),
  }),
});

const NodeKeyType = builder.objectRef<FullStatement['members'][number]>('NodeKey').implement({
  description: 'A member, and the key with which it signs.',
  fields: (t) => ({
    name: t.exposeString('name'),
    origin: t.exposeID('origin', { description: 'The hash of its public key.' }),
  }),
});

const StatementType = builder.objectRef<FullStatement>('NodeStatement').implement({
  description: 'What a node holds and which members it knows, signed by it together with the nonce of the caller.',
  fields: (t) => ({
    node: t.exposeString('node'),
    origin: t.exposeID('origin'),
    members: t.expose('members', { type: [NodeKeyType] }),
    root: t.exposeString('root', { description: 'The hash over all heads of the node, in hex.' }),
    publicKey: t.exposeString('publicKey', { description: 'Ed25519, in hex.' }),
    signature: t.exposeString('signature', { description: 'Over nonce, node, origin, root and members, in hex.' }),
    heads: t.field({
      type: [SignedHeadType],
      description: 'All heads that the root covers, by origin. Needs cluster:audit or cluster:admin.',
      extensions: { cost: limits.pageSize },
      resolve({ heads }, _args, { caller }) {
        requireScope(caller.identity, ...auditScopes);
        return headsAfter(heads);
      },
    }),
  }),
});

const rules: FieldRules = { scope: auditScopes, cost: 10 };

builder.queryFields((t) => {
  const node = t.arg.string({ required: true, description: 'The name of the node that must respond.' });
  const origin = t.arg.id({ required: true });
  // The type Int ends at 2^31.
  const size = (description: string) => t.arg.float({ required: true, description });
  return {
    auditNodes: t.field({
      type: [AuditNodeType],
      description: 'All members of the cluster by name, including those that are down.',
      extensions: { ...rules },
      resolve: (_root, _args, { cluster, caller }) => auditNodes(cluster, caller),
    }),
    nodeStatement: t.field({
      type: StatementType,
      description: 'A new statement of one node.',
      args: { node, nonce: t.arg.string({ required: true, description: '32 random hexadecimal digits.' }) },
      extensions: { ...rules, scope: [...auditScopes, 'cluster:read'] },
      resolve: (_root, args, { cluster, caller }) =>
        statementOf(cluster, caller, parseInput(statementRequestSchema, args, 'nodeStatement')),
    }),
    signedHeads: t.field({
      type: HeadsPageType,
      description: `The newest heads of ${limits.pageSize} logs at one node, including the logs of nodes that are gone.`,
      args: { node, after: t.arg.id() },
      extensions: { ...rules, cost: limits.pageSize },
      resolve(_root, args, { cluster, caller }) {
        const request = { node: args.node, after: args.after ?? undefined };
        return headsPage(cluster, caller, parseInput(headsRequestSchema, request, 'signedHeads'));
      },
    }),
    consistencyProof: t.field({
      type: ConsistencyProofType,
      description: 'The proof between two sizes of a log at one node.',
      args: { node, origin, from: size('Size of the older head.'), to: size('Size of the newer head.') },
      extensions: { ...rules },
      resolve: (_root, args, { cluster, caller }) =>
        prefixProof(cluster, caller, parseInput(proofRequestSchema, args, 'consistencyProof')),
    }),
    checkpoint: t.field({
      type: CheckpointType,
      description: 'The newest head of a log at one node.',
      args: { node, origin },
      extensions: { ...rules },
      resolve: (_root, args, { cluster, caller }) =>
        checkpointOf(cluster, caller, parseInput(logRequestSchema, args, 'checkpoint')),
    }),
  };
});
