import { z } from 'zod';
import { rateSchema } from '../../contracts/edge/rate.ts';
import { baseUrl, file, intBetween } from '../fields.ts';
import { requiredClaims } from './claims-schema.ts';
import { isProtectedUrl } from './issuers-schema.ts';

/** Codes, secrets and cookies must not cross a network in clear text. */
const secureUrl = baseUrl.refine(isProtectedUrl, 'expected https, unless the URL is on this machine');

/** The gateway sets these parameters itself, or these parameters would replace values that the gateway sets. */
const ownParameters =
  /^(client_id|redirect_uri|response_type|scope|state|nonce|code_challenge(_method)?|request(_uri)?)$/;
const parameterName = z
  .string()
  .regex(/^[\w.-]{1,64}$/, 'expected the name of a parameter, such as login_hint')
  .refine((name) => !ownParameters.test(name), 'the gateway sets this parameter itself');

export const signIn = z
  .strictObject({
    issuer: secureUrl.describe(
      'The OpenID provider: the `issuer` of gateway.auth or of an entry in gateway.auth.issuers, whose `claims` grant the scopes.',
    ),
    clientId: z.string().min(1).max(512).describe('Id under which the gateway is registered at the provider.'),
    clientSecretFile: file.describe('File that contains only the client secret. Read again for each sign-in.'),
    clientAuthentication: z
      .enum(['client_secret_post', 'client_secret_basic'])
      .default('client_secret_post')
      .describe('How the provider expects the client secret.'),
    publicUrl: secureUrl
      .regex(/^https?:\/\/[^/?#@]+\/?$/, 'expected an address without a path, such as https://chat.example.org')
      .describe('Address of the gateway in browsers. Register it with /auth/callback as the redirect URI.'),
    keyFile: file.describe(
      'Passphrases that seal the cookies; the same on all gateways. Same format as `secrets.clusterKeyFile`. Reloaded when it changes.',
    ),
    scope: z
      .string()
      .max(1_024)
      .regex(/(^| )openid( |$)/, 'expected scopes that include openid')
      .default('openid profile email')
      .describe('Scopes to request from the provider, separated by spaces.'),
    parameters: z
      .record(parameterName, z.string().max(1_024))
      .default({})
      .describe(
        'Further parameters for the provider’s sign-in page, such as `{organization: org_17}`. Pages cannot change them.',
      ),
    pageParameters: z
      .array(parameterName)
      .max(16)
      .default(['login_hint', 'ui_locales'])
      .describe('Parameters of /auth/login that are passed on to the provider. Anyone can set them in a link.'),
    logoutUrl: secureUrl
      .optional()
      .describe(
        'The provider’s page for signing out, with its whole query. Default: its `end_session_endpoint`, with the parameters of OpenID Connect.',
      ),
    require: requiredClaims
      .optional()
      .describe(
        'Replaces the issuer’s `claims.require` for signing in, if that names claims which only access tokens have.',
      ),
    userInfo: z
      .boolean()
      .default(true)
      .describe('Adds the claims of the provider’s UserInfo endpoint to those of the ID token.'),
    keepClaims: z
      .array(z.string().min(1).max(256))
      .max(32)
      .default(['name', 'preferred_username', 'email', 'picture'])
      .describe(
        'Claims that a session keeps, for pages and for the `claimHeaders` of routes. If the cookie gets too large, the longest are left out.',
      ),
    sessionSeconds: intBetween(1, 30 * 86_400)
      .default(8 * 3_600)
      .describe(
        'Time after which a user must sign in again. Higher: changed permissions and accounts that the provider has locked stay in effect for longer.',
      ),
    rate: rateSchema
      .default({ perSecond: 50, burst: 1_000 })
      .describe(
        'Sign-ins per address; signing out at the provider counts as one too. Higher: one client can cause more requests to the provider.',
      ),
  })
  .optional()
  .describe('Signs users in at an OpenID provider, and keeps their sessions in a cookie. Default: off.');
export type SignInConfig = NonNullable<z.output<typeof signIn>>;
