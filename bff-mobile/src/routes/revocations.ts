import {
  type RecordedRevocation,
  revocationKinds,
  revokedIdSchema,
  revokedTokenSchema,
} from '@grapevine/shared/contracts/edge/revocation.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { z } from 'zod';
import { publishErrors } from '../contract/errors.ts';
import { ifNoneMatch, limitSchema } from '../contract/requests.ts';
import { content, endpoint } from '../endpoint.ts';

const momentSchema = z.iso.datetime({ offset: true });

const revokeSchema = z.strictObject({
  subject: revokedIdSchema.optional().describe('A principal: revokes everything that it was issued so far.'),
  token: revokedTokenSchema.optional().describe('A whole token. Only its digest is stored.'),
  tokenId: revokedIdSchema.optional().describe('The `jti` of a token.'),
  issuedUntil: momentSchema.optional().describe("With `subject`: now, by the issuer's clock."),
  expiresAt: momentSchema
    .optional()
    .describe('With `subject` or `tokenId`: when the last of these tokens expires. Default: in a year.'),
});

const revocationSchema = z.object({
  kind: z.enum(revocationKinds).describe('A session is revoked when its user signs out.'),
  id: z.string().describe('The principal, or the id or digest of the token or session.'),
  issuedUntil: z.iso.datetime().optional().describe('For a principal: credentials that were issued later are valid.'),
  expiresAt: z.iso.datetime(),
  author: z.string().describe('The principal who revoked.'),
  at: z.iso.datetime(),
});
const revokedSchema = revocationSchema.extend({ heldBy: z.int().min(1).describe('Nodes that have it on disk.') });
const listSchema = z.object({
  items: z.array(revocationSchema),
  total: z.int().min(0).describe('Number of all that match.'),
});

export const revocationEndpoints = [
  endpoint({
    method: 'post',
    path: '/revocations',
    id: 'revoke',
    tag: 'revocations',
    summary: 'Revoke credentials',
    description:
      'Makes all gateways reject credentials and end their streams. Name one of `subject`, `token` and `tokenId`. This cannot be undone.',
    scope: operations.revoke.scope,
    parameters: [],
    body: { name: 'RevokeRequest', of: revokeSchema, example: { subject: 'mallory' } },
    responses: [
      {
        status: 200,
        description: 'The revocation is on disk.',
        schema: { name: 'Revoked', of: revokedSchema },
        headers: [],
      },
    ],
    errors: [...publishErrors, 'NOT_FOUND', 'TOO_MANY_REVOCATIONS'],
    async handle({ caller, body: { issuedUntil, expiresAt, ...what } }, { cluster }) {
      const request = { ...what, issuedUntilMs: msOf(issuedUntil), expiresMs: msOf(expiresAt) };
      const { revocation, heldBy } = await cluster.call(caller, 'revoke', request);
      return { body: { ...jsonOf(revocation), heldBy } };
    },
  }),
  endpoint({
    method: 'get',
    path: '/revocations',
    id: 'listRevocations',
    tag: 'revocations',
    summary: 'List revocations',
    description: 'The newest revocations that apply, without those in the files of gateways.',
    scope: operations.listRevocations.scope,
    parameters: [ifNoneMatch],
    query: z.strictObject({
      limit: limitSchema,
      id: revokedIdSchema.optional().describe('Only those of this principal or token id.'),
      kind: z.enum(revocationKinds).optional().describe('Only those of this kind.'),
    }),
    responses: content('Revocations, newest first.', { name: 'RevocationList', of: listSchema }),
    errors: ['NOT_FOUND'],
    async handle({ caller, query }, { cluster }) {
      const { items, total } = await cluster.call(caller, 'listRevocations', query);
      return { body: { items: items.map(jsonOf), total } };
    },
  }),
];

function msOf(moment: string | undefined): number | undefined {
  return moment === undefined ? undefined : Date.parse(moment);
}

function jsonOf({
  kind,
  id,
  issuedUntilMs,
  expiresMs,
  author,
  atMs,
}: RecordedRevocation): z.output<typeof revocationSchema> {
  const isoOf = (ms: number): string => new Date(ms).toISOString();
  const issued = issuedUntilMs === undefined ? {} : { issuedUntil: isoOf(issuedUntilMs) };
  return { kind, id, ...issued, expiresAt: isoOf(expiresMs), author, at: isoOf(atMs) };
}
