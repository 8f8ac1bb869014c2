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

/** The first member `scp` of a payload that has two. */
const newScopes = /^\{"scp":(\[[^\]]*\]),/;

/**
 * Returns the payload as JSON. Scopes that the previous release does not know are in another member `scp` at the beginning. JSON parsers use
 * the last member of a name, so processes of that release treat the caller as one without these scopes. `scp` must not be the last member of
 * all, which is removed as `previousRelease.repeatedScopes`.
 */
export function encodePayload({ sub, scp, aud, iat }: IdentityPayload): string {
  const { known = [], added } = Object.groupBy(scp, (scope) =>
    previousRelease.scopes.test(scope) ? 'known' : 'added',
  );
  const text = JSON.stringify({ sub, scp: known, aud, iat });
  return added === undefined ? text : `{"scp":${JSON.stringify(added)},${text.slice(1)}`;
}

/** Throws if `text` is not a payload. */
export function decodePayload(text: string): IdentityPayload {
  const payload = payloadSchema.parse(JSON.parse(text.replace(previousRelease.repeatedScopes, '}')));
  const added = newScopes.exec(text)?.[1];
  if (added === undefined) return payload;
  return { ...payload, scp: [...payload.scp, ...payloadSchema.shape.scp.parse(JSON.parse(added))] };
}
