import { z } from 'zod';
import { scopes } from '../../contracts/scopes.ts';
import { isOwnScope } from '../../identity/own-scopes.ts';
import { isScopeTemplate, templateProblem } from '../../identity/scope-template.ts';

/** The name of a claim, or a path to a member inside it, such as `realm_access.roles`. */
const claim = z.string().min(1).max(256);
/** Limit for all mapped values together: enough for the groups of a large company that need access. */
const maxValues = 1_000;
/** Limit for the scopes of one value: more would not fit into the header that passes them on. */
const maxScopes = 100;

const isGrant = (text: string): boolean => isScopeTemplate(text) || (isOwnScope(text) && !/[{}]/.test(text));
const template = z.string().refine(isGrant, {
  error: ({ input }) =>
    /[{}]/.test(String(input))
      ? `expected a scope such as messages:read:users/{sub}/*: ${templateProblem(String(input))}`
      : `expected one of ${scopes.join(', ')}, a scope for some topics such as messages:read:news/*, or a scope of your own`,
});
const templates = z.array(template).max(maxScopes);

const requiredValue = z.union([z.string().min(1).max(256).normalize('NFC'), z.boolean(), z.int()]);
/** The values that claims must have, by claim. */
export const requiredClaims = z.record(claim, z.union([requiredValue, z.array(requiredValue).min(1).max(maxValues)]));
export type RequiredClaims = z.output<typeof requiredClaims>;

/** `scopeClaims`: the claims that contain scopes, unless the configuration names other claims. */
export const claimsWithScopesIn = (scopeClaims: string[]) =>
  z
    .strictObject({
      subject: claim
        .default('sub')
        .describe('The claim that contains the principal, such as `sub` or `oid`. Choose one that users cannot edit.'),
      require: requiredClaims
        .default({})
        .describe(
          'Claims without which a token or a sign-in is refused, each with its value, a list of allowed values, or "*" for any: `{email_verified: true, azp: [web, ios], org_id: "*"}`.',
        ),
      scopes: z
        .array(claim)
        .max(16)
        .default(scopeClaims)
        .describe(
          'Claims that contain scopes, as a list or as text with spaces. Use dots for nested members: `realm_access.roles`.',
        ),
      everyone: templates
        .default([])
        .describe(
          'Scopes for every token of the issuer. In a topic, `{sub}` stands for the principal and `{name}` for each value of that claim: `messages:read:users/{sub}/*`.',
        ),
      grants: z
        .record(claim, z.record(z.string().min(1).max(256).normalize('NFC'), templates))
        .refine((byClaim) => Object.values(byClaim).flatMap((values) => Object.keys(values)).length <= maxValues, {
          error: `expected at most ${maxValues} values in total`,
        })
        .default({})
        .describe(
          'Scopes to grant for the values of other claims, such as `{groups: {team-a: ["messages:read:team-a/*"]}}`. A claim may have one value or a list. Topics may contain claims, as in `everyone`.',
        ),
      spaceSeparated: z
        .array(claim)
        .max(16)
        .default(['scope', 'scp'])
        .describe(
          'Claims whose text `grants` reads as several values with spaces between them, besides those in `scopes`.',
        ),
    })
    .prefault({})
    .describe('Which claims contain the principal and its scopes in tokens of other issuers.');

export const claims = claimsWithScopesIn(['scope', 'scp']);
export type ClaimsConfig = z.output<typeof claims>;
