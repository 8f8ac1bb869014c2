import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { requireToken } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { problemHeaders, problemOf } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { GraphQLError } from 'graphql';
import type { GraphQLParams, Plugin } from 'graphql-yoga';
import { chargeJson, readChargedJson } from '../http/charged-json.ts';
import type { Quotas } from '../quotas/quotas.ts';
import { eventStream } from './accepted-types.ts';
import type { HttpContext, Transport } from './transport.ts';

const mediaTypes = ['application/json', 'application/graphql+json'];

/**
 * Reads the body of a POST as `readChargedJson` does, and checks the consistency header. A request that is not GraphQL
 * over HTTP gets a problem document. A client of event streams gets the error as an event instead, because it would
 * retry a request with an error status.
 */
export function useHttpParams(maxRequestBytes: number, quotas: Quotas): Plugin<Transport, HttpContext> {
  const terms = { maxRequestBytes, quotas, mediaTypes };
  return {
    onRequestParse({ requestParser, setRequestParser, serverContext: { req, transport }, fetchAPI }) {
      requireMethod(req.method);
      setRequestParser(async (request) => {
        let body: object | undefined;
        try {
          const { identity } = transport.caller;
          if (request.method === 'POST') body = requestIn(await readChargedJson(req, identity, terms));
          else await chargeUrl(quotas, identity, request.url);
          if (transport.consistency !== undefined) requireToken(consistencyHeader, transport.consistency);
        } catch (error) {
          if (!(error instanceof GrapevineError) || transport.resultType === eventStream) throw error;
          const problem = JSON.stringify(problemOf(error, transport.caller.requestId));
          return new fetchAPI.Response(problem, { status: error.status, headers: problemHeaders(error) });
        }
        return paramsIn(body ?? (await requestParser?.(request)) ?? {});
      });
    },
  };
}

/** Yoga also accepts QUERY, and would read its body without a limit or a charge. */
function requireMethod(method: string | undefined): void {
  if (method === 'GET' || method === 'POST') return;
  const http = { status: 405, headers: { Allow: 'GET, POST' } };
  throw new GraphQLError('GraphQL only supports GET and POST requests.', { extensions: { http } });
}

/** Yoga parses these two parameters of a GET as JSON. */
async function chargeUrl(quotas: Quotas, identity: Identity, url: string): Promise<void> {
  const parameters = new URLSearchParams(url.slice(url.indexOf('?') + 1));
  for (const name of ['variables', 'extensions']) await chargeJson(quotas, identity, parameters.get(name) ?? '');
}

function requestIn(body: unknown): object {
  if (typeof body === 'object' && body !== null && ('query' in body || 'extensions' in body)) return body;
  throw new GrapevineError(
    'BAD_REQUEST',
    'Expected a JSON object with the member query, or extensions that name a persisted one. Batches are not supported.',
  );
}

/**
 * Returns the members that GraphQL over HTTP defines; servers must ignore all others. Yoga checks all these members
 * except the operation's name.
 */
function paramsIn({ query, variables, operationName, extensions }: GraphQLParams): GraphQLParams {
  if (operationName != null && typeof operationName !== 'string') {
    throw new GrapevineError('BAD_REQUEST', `Expected operationName to be a string, found ${typeof operationName}.`);
  }
  return { query, variables, operationName: operationName || undefined, extensions } as GraphQLParams;
}
