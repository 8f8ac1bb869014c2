import type { ServiceImpl } from '@connectrpc/connect';
import { auditNodes, checkpointOf, headsPage, prefixProof } from '@grapevine/shared/cluster-client/audit-calls.ts';
import type { ClusterClient } from '@grapevine/shared/cluster-client/cluster-client.ts';
import {
  auditScopes,
  headsRequestSchema,
  logRequestSchema,
  proofRequestSchema,
} from '@grapevine/shared/contracts/audit.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { memberStates } from '../cluster/service.ts';
import type { Audit } from '../generated/grapevine/v1/audit_pb.ts';
import { callerWith } from '../rpc/rpc-call.ts';

/** The methods of `grapevine.v1.Audit`. */
export function auditService(cluster: ClusterClient): ServiceImpl<typeof Audit> {
  return {
    async listNodes(_request, context) {
      const nodes = await auditNodes(cluster, callerWith(context, auditScopes));
      return { nodes: nodes.map((node) => ({ ...node, state: memberStates[node.state] })) };
    },
    async listHeads(request, context) {
      const caller = callerWith(context, auditScopes);
      const { items, next } = await headsPage(cluster, caller, parseInput(headsRequestSchema, request, 'request'));
      return { heads: items.map((head) => ({ ...head, size: BigInt(head.size) })), ...(next === null ? {} : { next }) };
    },
    getConsistencyProof({ fromSize, toSize, ...log }, context) {
      const caller = callerWith(context, auditScopes);
      const request = { ...log, from: Number(fromSize), to: Number(toSize) };
      return prefixProof(cluster, caller, parseInput(proofRequestSchema, request, 'request'));
    },
    getCheckpoint(request, context) {
      const caller = callerWith(context, auditScopes);
      return checkpointOf(cluster, caller, parseInput(logRequestSchema, request, 'request'));
    },
  };
}
