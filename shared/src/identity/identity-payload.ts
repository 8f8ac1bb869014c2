import { z } from 'zod';
import { previousRelease } from '../contracts/previous-release.ts';
import { grantedScopeSchema } from '../contracts/scopes.ts';

const payloadSchema = z.strictObject({
  sub: z.string().min(1).max(256),
  scp: z.array(grantedScopeSchema),
  aud: z.enum(['bff', 'node']),
  iat: z.int(),
});
/** The content of an identity header. */
export type IdentityPayload = z.output<typeof payloadSchema>;

/** Throws if `text` is not a payload. */
export function decodePayload(text: string): IdentityPayload {
  // Of several members with one name, `JSON.parse` returns the last.
  const payload = payloadSchema.parse(JSON.parse(text));
  const further = previousRelease.furtherScopes.exec(text)?.[1];
  if (further === undefined) return payload;
  return { ...payload, scp: [...payload.scp, ...payloadSchema.shape.scp.parse(JSON.parse(further))] };
}
