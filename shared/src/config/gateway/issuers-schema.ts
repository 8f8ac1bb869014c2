import { z } from 'zod';
import { baseUrl, file } from '../fields.ts';
import { claimsWithScopesIn } from './claims-schema.ts';

/** The most additional issuers. Each issuer costs every worker a file to watch, or a URL to fetch. */
const maxIssuers = 32;

/** Whether a response from `url` cannot be altered on its way: it uses TLS, or stays on this machine. */
export function isProtectedUrl(url: string): boolean {
  const parsed = URL.parse(url);
  if (parsed?.protocol !== 'http:') return parsed?.protocol === 'https:';
  return /^(localhost|127(\.\d+){3}|\[::1\])$/.test(parsed.hostname);
}

/** Options that the main issuer has too. */
export const tokenRequirements = {
  requireAudience: z
    .boolean()
    .default(true)
    .describe('false also accepts tokens without `aud`. Tokens that name only other audiences are always rejected.'),
  requireKeyId: z
    .boolean()
    .default(true)
    .describe('false also accepts tokens without `kid`, by trying the keys with their algorithm; at most 4.'),
};

/** The most audiences of one issuer: enough for one per app of a product. */
const maxAudiences = 32;

/** One audience, or a list of them. */
export const audiences = (one: z.ZodString) => z.union([one, z.array(one).min(1).max(maxAudiences)]);

const issuer = z
  .strictObject({
    issuer: z.string().min(1).normalize('NFC').describe('Expected `iss`.'),
    audience: audiences(z.string().min(1).normalize('NFC'))
      .optional()
      .describe('Expected `aud`, or a list of which a token needs one.'),
    jwksFile: file.optional().describe('Key set of this issuer, in the format of `gateway.auth.jwksFile`.'),
    jwksUrl: baseUrl
      .refine(isProtectedUrl, 'expected https, unless the URL is on this machine')
      .optional()
      .describe('URL of its keys. Without this and `jwksFile`, it is found by OpenID Connect Discovery at `issuer`.'),
    ...tokenRequirements,
    // By default, no claim of this issuer contains scopes. Otherwise every issuer could make its users administrators
    // of the cluster.
    claims: claimsWithScopesIn([]),
  })
  .refine(({ audience, requireAudience }) => audience !== undefined || !requireAudience, {
    path: ['audience'],
    error: 'expected the audience of its tokens, or requireAudience: false if they have none',
  })
  .refine(({ issuer, jwksFile, jwksUrl }) => (jwksFile ?? jwksUrl) !== undefined || isProtectedUrl(issuer), {
    path: ['issuer'],
    error: 'expected an https URL at which its keys can be discovered, or jwksFile or jwksUrl',
  });
export type IssuerConfig = z.output<typeof issuer>;

export const issuers = z
  .record(z.string().regex(/^[a-z][a-z0-9-]{0,31}$/, 'expected a letter and up to 31 of a-z 0-9 -'), issuer)
  .refine((byName) => Object.keys(byName).length <= maxIssuers, `expected at most ${maxIssuers} issuers`)
  .default({})
  .describe(
    'Further issuers of tokens, by name. Their principals are called `NAME:SUBJECT`, so a name must not change.',
  );

/** A token chooses its issuer by `iss`, so no two issuers may have the same `iss`. */
export function requireDistinctIssuers(
  auth: { readonly issuer: string; readonly issuers: z.output<typeof issuers> },
  context: z.RefinementCtx,
): void {
  const seen = new Set([auth.issuer]);
  for (const [name, { issuer }] of Object.entries(auth.issuers)) {
    const message = `${issuer} is configured twice; expected each issuer once`;
    if (seen.has(issuer)) context.addIssue({ code: 'custom', path: ['issuers', name, 'issuer'], message });
    seen.add(issuer);
  }
}
