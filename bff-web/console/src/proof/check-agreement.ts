import { randomNonce } from '@grapevine/shared/audit/nonce.ts';
import type { Statement, StatementRequest } from '@grapevine/shared/contracts/cluster/audit.ts';
import { flawOfMembers, flawOfStatement } from '@grapevine/shared/verifier/statement.ts';

/** `reported`: there is no proof, as can happen in a healthy cluster. `invalid`: a statement does not verify. */
export type Agreement =
  | { readonly kind: 'proven'; readonly root: string; readonly atMs: number }
  | { readonly kind: 'reported' | 'invalid'; readonly reason: string };

/** Each check sends one request for each node at the same moment, and they count towards the operator's rate. */
const maxNodes = 32;

/** Checks that exactly these nodes are the members, and that they sign the same root now. Never rejects. */
export async function checkAgreement(
  nodes: Statement['members'],
  read: (request: StatementRequest) => Promise<Statement>,
): Promise<Agreement> {
  if (nodes.length > maxNodes) return reported(`With more than ${maxNodes} nodes, run grapevine audit.`);
  const nonce = randomNonce();
  const responses = await Promise.all(nodes.map(({ name }) => read({ node: name, nonce }).catch(() => undefined)));
  const names = new Set(nodes.map(({ name }) => name));
  const statements: Statement[] = [];
  for (const [i, { name, origin }] of nodes.entries()) {
    const statement = responses[i];
    if (statement === undefined) return reported(`${name} returned no statement. Releases before 0.4.0 sign none.`);
    const reason = flawOfStatement(statement, { node: name, nonce });
    if (reason !== undefined) return { kind: 'invalid', reason };
    if (statement.origin !== origin) return reported(`${name} signs with another key than the one shown here.`);
    const hidden = statement.members.find((member) => !names.has(member.name));
    if (hidden !== undefined) return reported(`${name} lists the member ${hidden.name}, which is not shown here.`);
    statements.push(statement);
  }
  const dispute = flawOfMembers(statements);
  if (dispute !== undefined) return reported(dispute);
  const [root, other] = new Set(statements.map((statement) => statement.root));
  if (root === undefined) return reported('No node is shown.');
  if (other !== undefined) return reported('The nodes have signed different roots, as they do while messages arrive.');
  return { kind: 'proven', root, atMs: Date.now() };
}

function reported(reason: string): Agreement {
  return { kind: 'reported', reason };
}
