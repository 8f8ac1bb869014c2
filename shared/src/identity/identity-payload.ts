import { z } from 'zod';
import { previousRelease } from '../contracts/previous-release.ts';
import { grantedScopeSchema } from './scopes.ts';

const payloadSchema = z.strictObject({
  sub: z.string().min(1).max(256),
  scp: z.array(grantedScopeSchema),
  aud: z.enum(['bff', 'node']),
  iat: z.int(),
});
/** The content of an identity header. */
export type IdentityPayload = z.output<typeof payloadSchema>;

/** Returns the payload as JSON. `scp` must not be its last member, which is removed as `previousRelease.repeatedScopes`. */
export function encodePayload({ sub, scp, aud, iat }: IdentityPayload): string {
  return JSON.stringify({ sub, scp, aud, iat });
}

/** Throws if `text` is not a payload. */
export function decodePayload(text: string): IdentityPayload {
  return payloadSchema.parse(JSON.parse(text.replace(previousRelease.repeatedScopes, '}')));
}
