/** The consistency header, with which clients read their own writes. */
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { expected } from '@grapevine/shared/contracts/input/expected.ts';
import { tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { requireToken } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { decodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { EndpointRequest, Parameter } from '../endpoint.ts';

/**
 * Longest accepted consistency token in characters, enough for 279 origins. The BFF sends it to a node in the URL, and
 * URL and headers together are limited to 16 KiB.
 */
const maxTokenLength = 8_192;

export const clientTokenSchema = tokenSchema.max(
  maxTokenLength,
  expected(`a token of at most ${maxTokenLength} characters`),
);
const tokenHeaderSchema = clientTokenSchema.optional();

export const tokenParameter: Parameter = {
  name: 'Grapevine-Consistency',
  in: 'header',
  schema: tokenHeaderSchema,
  description:
    'Consistency token from an earlier response. This response then includes everything that the token covers; 409 NOT_YET if no node has all of it yet.',
};
export const lookupToken: Parameter = {
  ...tokenParameter,
  description:
    'Consistency token from an earlier response. With it, 404 means that the message does not exist in anything that the token covers; 409 NOT_YET means that no node has all of it yet.',
};
export const conditionToken: Parameter = {
  ...tokenParameter,
  description:
    'Consistency token from an earlier response. The condition then sees everything that the token covers, and the token of this response covers it too; 409 NOT_YET if the deciding node does not have all of it yet.',
};
export const earlierToken: Parameter = {
  ...tokenParameter,
  description:
    'Consistency token from an earlier response. The token of this response covers everything that it covers.',
};

/**
 * Returns the consistency token that the response must cover; undefined if the request has none. Throws
 * `INVALID_ARGUMENT` or `INVALID_CURSOR` for an invalid token.
 */
export function requiredConsistency({ headers }: EndpointRequest): string | undefined {
  const token = parseInput(tokenHeaderSchema, headers[consistencyHeader], consistencyHeader);
  if (token !== undefined) requireToken(consistencyHeader, token);
  return token;
}

/**
 * Returns a function that joins the response's token with the token of `request`, so that a client that always sends
 * its last token never reads an older state. Call it before anything is stored, because it throws for an invalid token.
 */
export function tokenJoiner(request: EndpointRequest): (token: string) => string {
  const required = requiredConsistency(request);
  const earlier = required === undefined ? undefined : decodeToken(required);
  return (token) => joinTokens(token, earlier);
}
