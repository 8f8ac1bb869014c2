import { toHex } from '../../encoding/bytes.ts';
import type { HeadSigner } from '../../log/head.ts';
import type { Statement } from './audit.ts';

type Claims = Pick<Statement, 'node' | 'root'> & { readonly members: Readonly<Statement['members']> };

/**
 * The bytes that a node signs for an auditor. No field can contain a space or a line break. The same key signs heads,
 * which begin with `grapevine-head`, and checkpoints, which begin with `grapevine/`, so no signature has two meanings.
 */
export function statementBytes(nonce: string, origin: string, { node, members, root }: Claims): Uint8Array {
  const listed = members.map((member) => `${member.name} ${member.origin}\n`).join('');
  return new TextEncoder().encode(`grapevine-statement-v1\n${nonce}\n${node} ${origin}\n${root}\n${listed}`);
}

/** Signs what a node holds and which members it knows. `nonce` must match `nonceSchema`. */
export function signStatement(nonce: string, claims: Claims, signer: HeadSigner): Statement {
  return {
    node: claims.node,
    origin: signer.origin,
    members: claims.members.map(({ name, origin }) => ({ name, origin })),
    root: claims.root,
    publicKey: toHex(signer.publicKey),
    signature: toHex(signer.sign(statementBytes(nonce, signer.origin, claims))),
  };
}
