/**
 * The calls of auditors, for callers with one of `auditScopes`. A call that names a node goes only to that node, and
 * throws `NOT_FOUND` if the node does not exist or does not have the entries.
 */
import type {
  AuditNode,
  Checkpoint,
  FullStatement,
  HeadsPage,
  HeadsRequest,
  LogRequest,
  PrefixProof,
  ProofRequest,
  StatementRequest,
} from '@grapevine/shared/contracts/cluster/audit.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { OperationName, RequestOf, ResponseOf } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Caller } from '../caller.ts';
import type { ClusterClient } from '../cluster-client.ts';

type Calls = Pick<ClusterClient, 'call' | 'callAt'>;

/** Returns the members in the order of their names, without their addresses. */
export async function auditNodes(cluster: Calls, caller: Caller): Promise<AuditNode[]> {
  const { members } = await cluster.call(asReader(caller), 'members', {});
  return members.map(({ name, origin, state }) => ({ name, origin, state })).sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns a page of the newest heads of a node, including the heads of closed logs. */
export async function headsPage(
  cluster: Calls,
  caller: Caller,
  { node, after, limit = limits.pageSize }: HeadsRequest & { readonly limit?: number },
): Promise<HeadsPage> {
  const { heads } = await callAt(cluster, caller, node, 'heads', { after, limit: limit + 1 });
  const items = heads.slice(0, limit);
  return { items, next: heads.length > limit ? (items.at(-1)?.origin ?? null) : null };
}

/**
 * Returns the root of the first `from` entries of a log, and the proof that the first `to` entries begin with these
 * entries.
 */
export async function prefixProof(
  cluster: Calls,
  caller: Caller,
  { node, origin: id, from, to }: ProofRequest,
): Promise<PrefixProof> {
  if (from > to) throw new GrapevineError('INVALID_ARGUMENT', `from: expected at most ${to}, found ${from}.`);
  const { path } = await callAt(cluster, caller, node, 'proveConsistency', { id, from, to });
  const { root } = await callAt(cluster, caller, node, 'originRoot', { id, size: from });
  return { root, path };
}

/** Returns the newest head of a log as a checkpoint that the node signs. */
export function checkpointOf(cluster: Calls, caller: Caller, { node, origin }: LogRequest): Promise<Checkpoint> {
  return callAt(cluster, caller, node, 'checkpoint', { id: origin });
}

/** Returns a node's statement: its members and the heads of its logs, signed together with the caller's nonce. */
export function statementOf(cluster: Calls, caller: Caller, { node, nonce }: StatementRequest): Promise<FullStatement> {
  return callAt(cluster, caller, node, 'statement', { nonce });
}

/**
 * Calls one node for an auditor, and adds the node's name to errors with a 5xx status. Otherwise an auditor's requests
 * to a node that is down would open the gateway's breaker for the whole API.
 */
async function callAt<Name extends OperationName>(
  cluster: Calls,
  caller: Caller,
  node: string,
  name: Name,
  request: RequestOf<Name>,
): Promise<ResponseOf<Name>> {
  try {
    return await cluster.callAt(asReader(caller), node, name, request);
  } catch (error) {
    if (!(error instanceof GrapevineError) || error.status < 500) throw error;
    const { code, message, retryAfterSeconds } = error;
    throw new GrapevineError(code, message, { retryAfterSeconds, extensions: { node }, cause: error });
  }
}

/**
 * Gives the caller the scope `cluster:read`, which nodes require. That scope shows more than auditors may see, so each
 * function in this file chooses what it returns.
 */
function asReader(caller: Caller): Caller {
  return { ...caller, identity: { subject: caller.identity.subject, scopes: ['cluster:read'] } };
}
