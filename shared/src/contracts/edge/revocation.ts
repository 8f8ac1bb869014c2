/** Revocations of credentials: what the log stores, and the node API for them. */
import { z } from 'zod';
import { limitParameter, textParameter } from '../input/query-parameters.ts';

export const revocationLimits = {
  /**
   * Unexpired revocations of tokens and principals. Every node and every worker of a gateway has these revocations in
   * memory, about 250 bytes each.
   */
  ofOperators: 100_000,
  /** Revocations of sessions are counted separately, so that users who sign out cannot prevent a ban. */
  ofSessions: 100_000,
  /** The most revoked sessions of one principal, so that one user cannot use up `ofSessions`. */
  sessionsPerPrincipal: 1_000,
  /**
   * Longest wait of a gateway for new revocations. A node that hangs or is cut off from the other nodes delays
   * revocations by this time.
   */
  waitMs: 10_000,
  /** Longest wait until the other live nodes have a new revocation. */
  spreadMs: 1_000,
} as const;

/**
 * Whether a revocation can be dropped. A revocation outlives its tokens by 10 minutes: gateways accept a token for up
 * to 5 minutes after its `exp`, and their clocks differ from the nodes' clocks.
 */
export function isObsolete({ expiresMs }: Pick<Revocation, 'expiresMs'>, nowMs: number): boolean {
  return nowMs >= expiresMs + 10 * 60_000;
}

/** The end of the year 9999, the last that ISO 8601 writes with four digits. */
export const latestMs = 253_402_300_799_999;
const timeSchema = z.int().min(0).max(latestMs);
/**
 * A principal, or the id of a token or session. The id of a token may begin with the name of its issuer. Normalizing
 * can make an id longer, and its record has to pass this schema again.
 */
export const revokedIdSchema = z.string().min(1).max(300, { abort: true }).normalize('NFC').max(300);

export const revocationKinds = ['principal', 'token', 'session'] as const;

export const revocationSchema = z.object({
  kind: z.enum(revocationKinds),
  id: revokedIdSchema,
  /** Only for a principal: its credentials are valid if they were issued later. */
  issuedUntilMs: timeSchema.optional(),
  /** When the last credential that the revocation covers expires. */
  expiresMs: timeSchema,
});
export type Revocation = z.output<typeof revocationSchema>;

/** `author` is the principal who revoked, at `atMs`. */
const recordedSchema = revocationSchema.extend({ author: z.string(), atMs: z.int() });
export type RecordedRevocation = z.output<typeof recordedSchema>;

/** Longer than any token that a gateway accepts. */
export const revokedTokenSchema = z.string().trim().min(1).max(16_384);

/** Names exactly one of `subject`, `token`, `tokenId` and `sessionId`. */
export const revokeRequestSchema = z.strictObject({
  subject: revokedIdSchema.optional(),
  token: revokedTokenSchema.optional(),
  tokenId: revokedIdSchema.optional(),
  /** A session of the caller. */
  sessionId: revokedIdSchema.optional(),
  issuedUntilMs: timeSchema.optional(),
  expiresMs: timeSchema.optional(),
});
export type RevokeRequest = z.output<typeof revokeRequestSchema>;

export const revokeResponseSchema = z.object({ revocation: recordedSchema, heldBy: z.int().min(1) });
export type RevokeResponse = z.output<typeof revokeResponseSchema>;

export const revocationsQuerySchema = z.strictObject({
  limit: limitParameter,
  id: textParameter.normalize('NFC').optional(),
  kind: z.enum(revocationKinds).optional(),
});
export type RevocationsQuery = z.output<typeof revocationsQuerySchema>;

/** `total` counts all revocations that match, also beyond the limit. */
export const revocationsResponseSchema = z.object({ items: z.array(recordedSchema), total: z.int().min(0) });
export type RevocationsResponse = z.output<typeof revocationsResponseSchema>;

/**
 * For each origin, the clock value of the last revocation that a follower has. A position means the same at every node.
 */
const positionSchema = z.record(z.string().max(64), z.string().regex(/^[0-9a-f]{16}$/));
export type RevocationPosition = z.output<typeof positionSchema>;

export const followRequestSchema = z.strictObject({
  after: positionSchema,
  waitMs: z.int().min(0).max(revocationLimits.waitMs),
});
export type FollowRequest = z.output<typeof followRequestSchema>;

export const followResponseSchema = z.object({
  items: z.array(revocationSchema),
  position: positionSchema,
  hasMore: z.boolean(),
});
export type FollowResponse = z.output<typeof followResponseSchema>;

export const signOutRequestSchema = z.strictObject({ sessionId: revokedIdSchema, expiresMs: timeSchema });

/** Where every BFF takes a `FollowRequest` and a sign-out from gateways, by POST. No built-in route leads there. */
export const gatewayPaths = { follow: '/gateway/revocations', signOut: '/gateway/sign-outs' } as const;
