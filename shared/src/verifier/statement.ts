/** Checks what nodes have signed for a nonce. Each function returns what is wrong, or undefined. */
import type { Statement, StatementRequest } from '../contracts/cluster/audit.ts';
import type { ComparedNode } from '../contracts/cluster/compare-heads.ts';
import { statementBytes } from '../contracts/cluster/statement.ts';
import { fromHex, toHex } from '../encoding/bytes.ts';
import { isSignedBy } from '../log/head.ts';
import { nodeLeaf } from '../log/node-root.ts';
import { Frontier } from '../merkle/frontier.ts';
import { nobleTreeHash as hash } from '../merkle/tree-hash.ts';

/**
 * Checks that the key in the statement has signed the statement for this request. The caller must check whose key that
 * is.
 */
export function flawOfStatement(statement: Statement, { node, nonce }: StatementRequest): string | undefined {
  const { origin } = statement;
  if (statement.node !== node) return `Expected a statement of ${node}, found one of ${statement.node}.`;
  const signed = { origin, publicKey: fromHex(statement.publicKey), signature: fromHex(statement.signature) };
  if (isSignedBy(signed, statementBytes(nonce, origin, statement))) return undefined;
  return `The statement of ${node} is not signed for this request: it was changed, or recorded earlier.`;
}

/** Checks that the heads are exactly the heads that the signed root covers. */
export function flawOfHeads({ node, heads, root }: ComparedNode & Pick<Statement, 'root'>): string | undefined {
  const tree = new Frontier(hash);
  for (const head of [...heads].sort((a, b) => (a.origin < b.origin ? -1 : 1))) {
    tree.append(nodeLeaf(hash, { ...head, root: fromHex(head.root) }));
  }
  return toHex(tree.root()) === root ? undefined : `The heads are not those that ${node} has signed for.`;
}

/** Checks that each signer has a key of its own, and that all statements list each signer as a member with that key. */
export function flawOfMembers(statements: readonly Statement[]): string | undefined {
  if (new Set(statements.map(({ origin }) => origin)).size < statements.length) return 'Two nodes have the same key.';
  for (const { node, members } of statements) {
    const listed = new Map(members.map(({ name, origin }) => [name, origin]));
    const other = statements.find((one) => listed.get(one.node) !== one.origin);
    if (other !== undefined) return `${node} does not list ${other.node} with the key ${other.origin}.`;
  }
  return undefined;
}
