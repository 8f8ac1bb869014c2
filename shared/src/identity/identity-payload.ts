import { z } from 'zod';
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
  return payloadSchema.parse(JSON.parse(text));
}
