import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  followRequestSchema,
  gatewayPaths,
  signOutRequestSchema,
} from '@grapevine/shared/contracts/edge/revocation.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { readJson } from '@grapevine/shared/http/read-json.ts';
import { type IdentityVerifier, requireScope } from '@grapevine/shared/identity/identity.ts';
import { verifyGateway } from '@grapevine/shared/identity/verify-gateway.ts';
import type { z } from 'zod';
import type { Caller } from '../cluster-client/caller.ts';
import type { ClusterClient } from '../cluster-client/cluster-client.ts';

export interface GatewayEndpointPorts {
  readonly cluster: ClusterClient;
  readonly verifier: IdentityVerifier;
  /** Aborted when the BFF stops, which must not wait for long polls. */
  readonly closing?: AbortSignal | undefined;
}

type Endpoint = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/**
 * Returns the handlers through which gateways follow revocations and add revocations of sessions, by path. Every BFF
 * has these handlers, because a deployment may run only one kind of BFF. The handlers send their own errors.
 */
export function gatewayEndpoints({ cluster, verifier, closing }: GatewayEndpointPorts): ReadonlyMap<string, Endpoint> {
  const endpoint =
    <Body>(schema: z.ZodType<Body>, call: (caller: Caller, body: Body) => Promise<object>): Endpoint =>
    async (request, response) => {
      const ended = new AbortController();
      const end = (): void => ended.abort();
      response.once('close', end);
      closing?.addEventListener('abort', end);
      try {
        closing?.throwIfAborted();
        const identity = verifyGateway(verifier, request);
        requireScope(identity, ...operations.revoke.scope);
        const body = parseInput(schema, await readJson(request, operations.followRevocations.maxBytes), 'request');
        const result = JSON.stringify(await call({ identity, signal: ended.signal }, body));
        response.writeHead(200, { 'content-type': 'application/json' }).end(result);
      } catch (error) {
        sendProblem(request, response, closing?.aborted ? stopping() : error);
      } finally {
        closing?.removeEventListener('abort', end);
      }
    };
  return new Map([
    [
      gatewayPaths.follow,
      endpoint(followRequestSchema, (caller, body) => cluster.call(caller, 'followRevocations', body)),
    ],
    [gatewayPaths.signOut, endpoint(signOutRequestSchema, (caller, body) => cluster.call(caller, 'revoke', body))],
  ]);
}

function stopping(): GrapevineError {
  return new GrapevineError('UNAVAILABLE', 'This service is stopping.', { retryAfterSeconds: 1 });
}
