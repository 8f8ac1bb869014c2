import type { MessageProof } from '@grapevine/shared/contracts/cluster/proof.ts';
import type { SignedHeadJson } from '@grapevine/shared/contracts/node-api.ts';
import { builder } from '../builder.ts';

export const SignedHeadType = builder.objectRef<SignedHeadJson>('SignedHead').implement({
  description: 'The signed state of an origin’s log at one size.',
  fields: (t) => ({
    origin: t.exposeID('origin', { description: 'First 16 bytes of SHA-256 over the public key, in hex.' }),
    size: t.expose('size', { type: 'BigInt', description: 'Number of entries.' }),
    root: t.exposeString('root', { description: 'RFC 6962 root over the entries, in hex.' }),
    hlc: t.exposeString('hlc', { description: 'Hybrid clock of the last entry: 16 hexadecimal digits.' }),
    publicKey: t.exposeString('publicKey', { description: 'Ed25519, in hex.' }),
    signature: t.exposeString('signature', { description: 'Ed25519 over origin, size, root and hlc, in hex.' }),
  }),
});

export const InclusionProofType = builder.objectRef<MessageProof>('InclusionProof');

InclusionProofType.implement({
  description:
    'Proves that a message is in its origin’s log: the entry’s hash is the id, and the path leads from it to the root that the origin signed. With all fields selected, this is the input of the verifier.',
  fields: (t) => ({
    id: t.exposeID('id'),
    origin: t.exposeID('origin'),
    seq: t.expose('seq', { type: 'BigInt', description: 'Index of the leaf.' }),
    treeSize: t.expose('treeSize', { type: 'BigInt', description: 'Size of the tree that the path belongs to.' }),
    path: t.exposeStringList('path', { description: 'Sibling hashes from the leaf to the root, in hex.' }),
    entry: t.exposeString('entry', {
      nullable: true,
      description: 'The message’s canonical bytes in base64; null when the message has been erased.',
    }),
    head: t.expose('head', { type: SignedHeadType }),
    erasure: t.expose('erasure', {
      type: InclusionProofType,
      nullable: true,
      description:
        'The proof of the record that requested the erasure of the message. Only for the requester, and for callers that may erase the message or read all topics.',
    }),
  }),
});
