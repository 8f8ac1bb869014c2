import { encodeToken } from '@grapevine/shared/contracts/consistency-token.ts';
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { hashSchema } from '@grapevine/shared/contracts/node-api.ts';
import { messageProofSchema } from '@grapevine/shared/contracts/proof.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import type { Request, Response, Router } from 'express';
import { z } from 'zod';
import { requiredConsistency, tokenJoiner } from '../consistency-header.ts';
import { noQuerySchema, writeQuerySchema } from '../contract/requests.ts';
import { messageSchema } from '../contract/responses.ts';
import { shareMessage } from '../gateway-cache-headers.ts';
import type { Context } from '../resolvers.ts';
import { type ResourcePorts, serveResource } from '../resource.ts';
import { run, storedDocument } from '../stored-documents.ts';

const message = storedDocument('message', z.object({ message: messageSchema.optional() }));
const proof = storedDocument('proof', z.object({ proof: messageProofSchema.optional() }));

/** `GET|DELETE /messages/{id}`. */
export function serveMessage(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/messages/:id', ports, {
    get: {
      scope: 'messages:read',
      async handle(request, response, context) {
        const wanted = wantedIn(request);
        const { message: found } = await run(message, wanted, context);
        if (found === undefined) throw noSuchMessage(wanted.id);
        shareMessage(response);
        response.set(consistencyHeader, tokenOf(found));
        response.set('ETag', messageETag(found.id)).json(found);
      },
    },
    delete: { scope: 'messages:erase', handle: eraseMessage },
  });
}

/** Erases the body of the message on all nodes. A repeated request has the same result. */
async function eraseMessage(request: Request, response: Response, { client, caller }: Context): Promise<void> {
  const concern = parseInput(writeQuerySchema, request.query, 'query');
  const joined = tokenJoiner(request);
  const { token } = await client.erase(caller, { ids: [idOf(request)], ...concern });
  response.set(consistencyHeader, joined(token)).status(204).end();
}

/** `GET /messages/{id}/proof`: the proof that the message is in the signed log of the node that accepted it. */
export function serveMessageProof(router: Router, ports: ResourcePorts): void {
  serveResource(router, '/messages/:id/proof', ports, {
    get: {
      scope: 'messages:read',
      async handle(request, response, context) {
        const wanted = wantedIn(request);
        const { proof: found } = await run(proof, wanted, context);
        if (found === undefined) throw noSuchMessage(wanted.id);
        response.set(consistencyHeader, tokenOf(found)).json(found);
      },
    },
  });
}

/** Returns the ETag of a message: its id, which is a hash of the content. */
export function messageETag(id: string): string {
  return `W/"${id}"`;
}

/** Returns a token that covers the message and everything that its origin wrote before it. */
function tokenOf({ origin, seq }: { readonly origin: string; readonly seq: number }): string {
  return encodeToken(new Map([[origin, seq + 1]]));
}

function wantedIn(request: Request): { readonly id: string; readonly consistency: string | undefined } {
  parseInput(noQuerySchema, request.query, 'query');
  return { id: idOf(request), consistency: requiredConsistency(request) };
}

/** Returns the id in the path. Throws `NOT_FOUND` for a malformed one, because no message can have it. */
function idOf(request: Request): string {
  const { id } = request.params;
  if (typeof id === 'string' && hashSchema.safeParse(id).success) return id;
  throw new GrapevineError('NOT_FOUND', 'There is no such message; expected an id with 64 hexadecimal digits.');
}

function noSuchMessage(id: string): GrapevineError {
  return new GrapevineError('NOT_FOUND', `There is no message ${id}.`);
}
