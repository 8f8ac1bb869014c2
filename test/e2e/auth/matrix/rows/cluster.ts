/** The cluster, audits and revocations: the scopes `cluster:…` in docs/auth/permissions.md. */
import { allowedIf, type Rights } from '../rights.ts';
import type { Row, Scene, Stage } from '../row.ts';

const node = 'node-1';
const withScope =
  (...scopes: readonly string[]) =>
  (may: Rights) =>
    allowedIf(may.has(...scopes));
const auditors = withScope('cluster:audit', 'cluster:admin');

export const clusterRows: readonly Row[] = [
  {
    name: 'read the state of the cluster',
    operations: ['members', 'root', 'heads', 'forks'],
    entries: {
      GraphQL: 'cluster, clusterChanged, limitedPrincipals',
      REST: 'getConsistency',
      RPC: 'Cluster/Consistency',
      command: 'status',
    },
    expected: withScope('cluster:read'),
    prepare: () => ({ values: {} }),
  },
  {
    name: 'compare nodes',
    operations: ['compare'],
    entries: { RPC: 'Cluster/Compare', command: 'compare' },
    expected: withScope('cluster:read'),
    prepare: () => ({ values: { a: node, b: node } }),
  },
  {
    name: 'repair a node',
    operations: ['repair'],
    entries: { GraphQL: 'repair', command: 'repair' },
    expected: withScope('cluster:admin'),
    // A node runs one repair at a time.
    width: 1,
    prepare: () => ({ values: { node, dryRun: true } }),
  },
  {
    name: 'forget a node',
    operations: ['forget'],
    entries: { GraphQL: 'forget', command: 'forget' },
    expected: (may) => (may.has('cluster:admin') ? 'NODE_ALIVE' : 'FORBIDDEN'),
    prepare: () => ({ values: { node, dryRun: true } }),
  },
  {
    name: 'audit',
    operations: ['members', 'heads', 'originRoot', 'proveConsistency', 'checkpoint'],
    entries: {
      GraphQL: 'auditNodes, signedHeads, consistencyProof, checkpoint',
      REST: 'listAuditNodes, listHeads, getConsistencyProof, getCheckpoint',
      RPC: 'Audit/ListNodes, Audit/ListHeads, Audit/GetConsistencyProof, Audit/GetCheckpoint',
      library: 'audit.nodes, audit.statement, audit.heads, audit.proof, audit.checkpoint',
      command: 'audit',
    },
    expected: auditors,
    prepare: oneLog,
  },
  {
    name: 'get the statement of a node without its heads',
    operations: ['statement'],
    entries: { GraphQL: 'nodeStatement' },
    expected: withScope('cluster:audit', 'cluster:admin', 'cluster:read'),
    prepare: oneLog,
  },
  {
    name: 'list revocations',
    operations: ['listRevocations'],
    entries: {
      GraphQL: 'revocations',
      REST: 'listRevocations',
      RPC: 'Revocations/ListRevocations',
      library: 'revocations',
      command: 'revoke --list',
    },
    expected: withScope('cluster:revoke', 'cluster:admin', 'cluster:inspect'),
    async prepare({ operator, secret }) {
      await operator.revoke({ subject: secret });
      return { values: {}, shows: secret };
    },
  },
  {
    name: 'revoke',
    operations: ['revoke'],
    entries: { GraphQL: 'revoke', REST: 'revoke', RPC: 'Revocations/Revoke', library: 'revoke', command: 'revoke' },
    expected: withScope('cluster:revoke', 'cluster:admin'),
    prepare: ({ operator, secret: subject }) => ({
      values: { subject, target: { case: 'subject', value: subject } },
      isDone: async () => (await operator.revocations({ id: subject })).items.length > 0,
    }),
  },
];

function oneLog({ origin }: Stage): Scene {
  return { values: { node, origin, nonce: 'f'.repeat(32), from: 1, to: 1, fromSize: 1n, toSize: 1n } };
}
