import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import {
  type RecordedRevocation,
  type RevocationsResponse,
  type RevokeResponse,
  revocationKinds,
  revokedIdSchema,
  revokeRequestSchema,
} from '@grapevine/shared/contracts/edge/revocation.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { builder } from '../builder.ts';

const RevocationKindType = builder.enumType('RevocationKind', {
  description: 'What was revoked. A session is revoked when its user signs out.',
  values: Object.fromEntries(revocationKinds.map((value) => [value.toUpperCase(), { value }])),
});

const RevocationType = builder.objectRef<RecordedRevocation>('Revocation').implement({
  description: 'Credentials that all gateways reject.',
  fields: (t) => ({
    kind: t.expose('kind', { type: RevocationKindType }),
    id: t.exposeString('id', { description: 'The principal, or the id or digest of the token or session.' }),
    issuedUntil: t.field({
      type: 'DateTime',
      nullable: true,
      description: 'For a principal: credentials that were issued later are valid.',
      resolve: ({ issuedUntilMs }) => issuedUntilMs,
    }),
    expiresAt: t.expose('expiresMs', { type: 'DateTime' }),
    author: t.exposeString('author', { description: 'The principal who revoked.' }),
    createdAt: t.expose('atMs', { type: 'DateTime' }),
  }),
});

const RevocationListType = builder.objectRef<RevocationsResponse>('RevocationList').implement({
  fields: (t) => ({
    items: t.expose('items', { type: [RevocationType], description: 'Newest first.' }),
    total: t.exposeInt('total', { description: 'Number of all that match.' }),
  }),
});

const RevokePayloadType = builder.objectRef<RevokeResponse>('RevokePayload').implement({
  fields: (t) => ({
    revocation: t.expose('revocation', { type: RevocationType }),
    heldBy: t.exposeInt('heldBy', { description: 'Number of nodes that have it on disk.' }),
  }),
});

/** A node scans all revocations for each of these fields. */
const cost = 50;

builder.queryField('revocations', (t) =>
  t.field({
    type: RevocationListType,
    description: `The newest ${limits.pageSize} revocations that apply, without those in the files of gateways.`,
    args: {
      id: t.arg.string({ description: 'Only those of this principal or token id.' }),
      kind: t.arg({ type: RevocationKindType }),
    },
    extensions: { scope: operations.listRevocations.scope, cost } satisfies FieldRules,
    resolve: (_root, { id, kind }, { cluster, caller }) =>
      cluster.call(caller, 'listRevocations', {
        limit: limits.pageSize,
        id: id == null ? undefined : parseInput(revokedIdSchema, id, 'revocations: id'),
        kind: kind ?? undefined,
      }),
  }),
);

builder.mutationField('revoke', (t) =>
  t.field({
    type: RevokePayloadType,
    description:
      'Makes all gateways reject credentials and end their streams. Name one of subject, token and tokenId. This cannot be undone.',
    args: {
      subject: t.arg.string({ description: 'A principal: revokes everything that it was issued so far.' }),
      token: t.arg.string({ description: 'A whole token. Only its digest is stored.' }),
      tokenId: t.arg.string({ description: 'The jti of a token.' }),
      issuedUntil: t.arg({ type: 'DateTime', description: "With subject: now, by the issuer's clock." }),
      expiresAt: t.arg({
        type: 'DateTime',
        description: 'With subject or tokenId: when the last of these tokens expires. Default: in a year.',
      }),
    },
    extensions: { scope: operations.revoke.scope, cost } satisfies FieldRules,
    resolve: (_root, { subject, token, tokenId, issuedUntil, expiresAt }, { cluster, caller }) => {
      const request = {
        subject: subject ?? undefined,
        token: token ?? undefined,
        tokenId: tokenId ?? undefined,
        issuedUntilMs: issuedUntil?.getTime(),
        expiresMs: expiresAt?.getTime(),
      };
      return cluster.call(caller, 'revoke', parseInput(revokeRequestSchema, request, 'revoke'));
    },
  }),
);
