import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import * as oidc from 'openid-client';
import { z } from 'zod';

/**
 * The characters of an error code (RFC 6749 section 4.1.2.1). Anyone can write other text into the URL of a callback.
 */
const errorCodePattern = /^\w{1,64}$/;
/** Entra ID explains an error in about 500 characters. */
const maxReasonLength = 1_000;
/** The codes with which openid-client rejects a callback or a token. */
const failedChecks: ReadonlySet<string | undefined> = new Set([
  'OAUTH_INVALID_RESPONSE',
  'OAUTH_UNSUPPORTED_OPERATION',
  'OAUTH_JWT_CLAIM_COMPARISON_FAILED',
  'OAUTH_JWT_TIMESTAMP_CHECK_FAILED',
  'OAUTH_JSON_ATTRIBUTE_COMPARISON_FAILED',
]);

const reasonSchema = z.object({ error: z.string().optional(), error_description: z.string().optional() });
type Reason = z.output<typeof reasonSchema>;

/**
 * Returns `SIGN_IN_FAILED` if an error of openid-client means that the provider refused `what`, or that its response
 * was rejected. The provider's own words are the cause, which is logged and never shown.
 */
export async function refusalOf(error: unknown, what: string): Promise<GrapevineError | undefined> {
  if (error instanceof oidc.AuthorizationResponseError || error instanceof oidc.ResponseBodyError) {
    return refusal(error.error === 'invalid_grant' ? 'rejected the code' : `refused ${what}`, error);
  }
  if (error instanceof oidc.WWWAuthenticateChallengeError) {
    const inBody = await reasonIn(error.response);
    return refusal(`refused ${what}`, { ...inBody, ...error.cause[0]?.parameters });
  }
  if (!(error instanceof oidc.ClientError)) return undefined;
  if (error.cause instanceof Response && [400, 401, 403].includes(error.cause.status)) {
    return refusal(`refused ${what} with the status ${error.cause.status}`, await reasonIn(error.cause));
  }
  if (!failedChecks.has(error.code)) return undefined;
  // The cause names the parameter or claim.
  const { message } = error.cause instanceof Error ? error.cause : error;
  return new GrapevineError('SIGN_IN_FAILED', `The response of the provider was rejected: ${message}.`);
}

async function reasonIn(response: Response): Promise<Reason> {
  return reasonSchema.safeParse(await response.json().catch(() => undefined)).data ?? {};
}

function refusal(action: string, { error = '', error_description: description }: Reason): GrapevineError {
  const message = `The provider ${action}: ${errorCodePattern.test(error) ? error : 'no reason'}.`;
  if (description === undefined) return new GrapevineError('SIGN_IN_FAILED', message);
  const cause = new Error(String(description).slice(0, maxReasonLength));
  return new GrapevineError('SIGN_IN_FAILED', `${message} The log of the gateway has its explanation.`, { cause });
}
