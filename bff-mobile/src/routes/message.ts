import { messageProofSchema } from '@grapevine/shared/contracts/cluster/proof.ts';
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { allVersionsText } from '@grapevine/shared/contracts/node-api.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { sharedMessage } from '../cache-headers.ts';
import { earlierToken, lookupToken, requiredConsistency, tokenJoiner } from '../contract/consistency-header.ts';
import { readErrors } from '../contract/errors.ts';
import { messageETag, messageSchema, messageView } from '../contract/message.ts';
import { flagSchema, ifNoneMatch, writeQuerySchema } from '../contract/requests.ts';
import { content, type EndpointRequest, endpoint, type Parameter } from '../endpoint.ts';

const idParameter: Parameter = {
  name: 'id',
  in: 'path',
  schema: hashSchema,
  description: 'The id of the message, which is the hash of its content.',
};

const eraseQuerySchema = writeQuerySchema.extend({
  allVersions: flagSchema.optional().describe(allVersionsText),
});

export const messageEndpoints = [
  endpoint({
    method: 'get',
    path: '/messages/{id}',
    id: 'getMessage',
    tag: 'messages',
    summary: 'Read one message',
    description: 'The message with this id, from any node that has it.',
    scope: operations.readMessage.scope,
    parameters: [idParameter, lookupToken, ifNoneMatch],
    responses: content('The message.', { name: 'Message', of: messageSchema }, 'Grapevine-Consistency'),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_FOUND', 'ERASED', 'NOT_YET'],
    async handle({ request, caller }, { cluster }) {
      const id = idOf(request);
      const message = await cluster.message(caller, id, requiredConsistency(request));
      if (message === undefined) throw noSuchMessage(id);
      const headers = { ...sharedMessage, [consistencyHeader]: tokenOf(message), etag: messageETag(id) };
      return { headers, body: messageView(message) };
    },
  }),
  endpoint({
    method: 'delete',
    path: '/messages/{id}',
    id: 'eraseMessage',
    tag: 'messages',
    summary: 'Erase a message',
    description:
      'Erases the body, headers and other texts of the message on all nodes, also on those that are away now. Its id, position and proof remain; reading it then returns 410. A repeated request has the same result. With `messages:post`, callers erase their own messages, together with the earlier ones of the same key, unless these are jobs.',
    scope: operations.erase.scope,
    parameters: [idParameter, earlierToken],
    query: eraseQuerySchema,
    responses: [
      {
        status: 204,
        description: 'The request is on disk. Reads that send the token do not return the message any more.',
        headers: ['Grapevine-Consistency'],
      },
    ],
    errors: ['DISK_FULL', 'DISK_FAILED', 'OUTCOME_UNKNOWN', 'INVALID_CURSOR', 'NOT_FOUND', 'NOT_YET'],
    async handle({ request, caller, query }, { cluster }) {
      const joined = tokenJoiner(request);
      const consistency = requiredConsistency(request);
      const allVersions = query.allVersions || undefined;
      const { token } = await cluster.erase(caller, { ids: [idOf(request)], ...query, allVersions, consistency });
      return { status: 204, headers: { [consistencyHeader]: joined(token) } };
    },
  }),
  endpoint({
    method: 'get',
    path: '/messages/{id}/proof',
    id: 'getProof',
    tag: 'messages',
    summary: 'Prove a message',
    description:
      'The proof that the message is in the signed log of the node that accepted it (RFC 6962). Clients can verify it themselves, without trust in the cluster.',
    scope: operations.proveMessage.scope,
    parameters: [idParameter, lookupToken, ifNoneMatch],
    responses: content('The proof.', { name: 'Proof', of: messageProofSchema }, 'Grapevine-Consistency'),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_FOUND', 'NOT_YET'],
    async handle({ request, caller }, { cluster }) {
      const id = idOf(request);
      const proof = await cluster.proof(caller, id, requiredConsistency(request));
      if (proof === undefined) throw noSuchMessage(id);
      return { headers: { [consistencyHeader]: tokenOf(proof) }, body: { ...proof, entry: proof.entry ?? undefined } };
    },
  }),
];

/** Returns a token that covers the message and everything that its origin wrote before it. */
function tokenOf({ origin, seq }: { readonly origin: string; readonly seq: number }): string {
  return encodeToken(new Map([[origin, seq + 1]]));
}

/** Returns the id in the path. Throws `NOT_FOUND` for a malformed id, because no message can have it. */
function idOf({ params }: EndpointRequest): string {
  const id = hashSchema.safeParse(params['id']);
  if (id.success) return id.data;
  throw new GrapevineError('NOT_FOUND', 'There is no such message; expected an id with 64 hexadecimal digits.');
}

function noSuchMessage(id: string): GrapevineError {
  return new GrapevineError('NOT_FOUND', `There is no message ${id}.`);
}
