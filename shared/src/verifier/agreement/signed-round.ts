/** Asks all nodes to sign for one nonce, and verifies their statements. */
import { z } from 'zod';
import { maxAuditedLogs, statementSchema } from '../../contracts/cluster/audit.ts';
import { hashSchema, originSchema, sizeSchema } from '../../contracts/input/identifiers.ts';
import { safeParse } from '../../contracts/input/safe-parse.ts';
import { maxTreeSize } from '../../merkle/geometry.ts';
import { flawOfHeads, flawOfMembers, flawOfStatement } from '../statement.ts';
import type { AgreementSource } from './agreement-source.ts';
import type { Disproven, ShownNode } from './finding.ts';

/** The statement's signature covers these fields, so the signature of the log's origin is not needed. */
export const headsSchema = z
  .array(z.object({ origin: originSchema, size: sizeSchema.lt(maxTreeSize), root: hashSchema }))
  .max(maxAuditedLogs);
export type Heads = z.infer<typeof headsSchema>;

const withHeadsSchema = statementSchema.extend({ heads: headsSchema });

export interface SignedRound {
  readonly kind: 'signed';
  /** The distinct roots that the nodes have signed. */
  readonly roots: ReadonlySet<string>;
  /** By node; empty if the heads were not requested. */
  readonly heads: ReadonlyMap<string, Heads>;
  /** Members that the statements list, but the server does not show. */
  readonly missing: readonly string[];
  /** Why the signers are not exactly the shown nodes; undefined if the signers are exactly these nodes. */
  readonly gap: string | undefined;
}

/** Never rejects. Nodes that are shown as unreachable are not asked, because they would delay the round. */
export async function signedRound(
  source: AgreementSource,
  nodes: readonly ShownNode[],
  nonce: string,
  withHeads: boolean,
): Promise<SignedRound | Disproven | { readonly kind: 'forbidden' }> {
  const asked = nodes.filter(({ reachable }) => reachable);
  const responses = await Promise.allSettled(
    asked.map(({ name }) => source.statement({ node: name, nonce }, withHeads)),
  );
  if (withHeads && responses.some((one) => one.status === 'rejected' && isForbidden(one.reason))) {
    return { kind: 'forbidden' };
  }
  const gaps = nodes.filter(({ reachable }) => !reachable).map(({ name }) => `${name} does not respond.`);
  const statements = [];
  const heads = new Map<string, Heads>();
  for (const [i, { name, origin }] of asked.entries()) {
    const response = responses[i];
    if (response?.status !== 'fulfilled' || response.value == null) {
      gaps.push(`${name} returned no statement.`);
      continue;
    }
    const full = withHeads ? safeParse(withHeadsSchema, response.value).data : undefined;
    const statement = withHeads ? full : safeParse(statementSchema, response.value).data;
    if (statement === undefined) return { kind: 'invalid', reason: `The statement of ${name} is malformed.` };
    const reason = flawOfStatement(statement, { node: name, nonce }) ?? (full && flawOfHeads(full));
    if (reason !== undefined) return { kind: 'invalid', reason };
    if (statement.origin !== origin) {
      gaps.push(`${name} signs with another key than the one that the server shows.`);
      continue;
    }
    statements.push(statement);
    if (full !== undefined) heads.set(name, full.heads);
  }
  const listed = new Set(statements.flatMap(({ members }) => members.map(({ name }) => name)));
  return {
    kind: 'signed',
    roots: new Set(statements.map(({ root }) => root)),
    heads,
    missing: [...listed].filter((member) => !nodes.some(({ name }) => name === member)),
    gap: nodes.length === 0 ? 'No node is shown.' : (gaps[0] ?? flawOfMembers(statements)),
  };
}

function isForbidden(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'FORBIDDEN';
}
