import { readFile } from 'node:fs/promises';
import type { SignInConfig } from '@grapevine/shared/config/sign-in-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import * as oidc from 'openid-client';
import type { PendingLogin } from './pending-logins.ts';

export const callbackPath = '/auth/callback';

/** For each request to the provider. A person waits for it. */
const timeoutSeconds = 10;
/** The characters of an error code (RFC 6749 section 4.1.2.1). Anyone can write other text into the URL of a callback. */
const errorCodePattern = /^\w{1,64}$/;
/** The codes with which openid-client rejects a callback or a token. */
const failedChecks: ReadonlySet<string | undefined> = new Set([
  'OAUTH_INVALID_RESPONSE',
  'OAUTH_UNSUPPORTED_OPERATION',
  'OAUTH_JWT_CLAIM_COMPARISON_FAILED',
  'OAUTH_JWT_TIMESTAMP_CHECK_FAILED',
  'OAUTH_JSON_ATTRIBUTE_COMPARISON_FAILED',
]);

/**
 * The OpenID provider: authorization code flow with PKCE, state and nonce. Its tokens never leave this class. All methods throw
 * `PROVIDER_UNAVAILABLE` if it cannot be reached or its response is unusable.
 */
export class Provider {
  readonly #config: SignInConfig;
  #discovering: Promise<oidc.Configuration> | undefined;

  private constructor(config: SignInConfig) {
    this.#config = config;
  }

  /** Sends no request, so a gateway starts while the provider is down. Throws `CONFIG_INVALID` if there is no client secret. */
  static async open(config: SignInConfig): Promise<Provider> {
    await readSecret(config);
    return new Provider(config);
  }

  /** Returns the provider's page for a new sign-in, and the secrets that `complete` needs. */
  async begin(prompt: string | undefined): Promise<{ readonly url: URL } & Omit<PendingLogin, 'returnTo'>> {
    const [state, nonce, codeVerifier] = [oidc.randomState(), oidc.randomNonce(), oidc.randomPKCECodeVerifier()];
    const parameters = {
      redirect_uri: this.#callbackUrl().href,
      scope: this.#config.scope,
      state,
      nonce,
      code_challenge: await oidc.calculatePKCECodeChallenge(codeVerifier),
      code_challenge_method: 'S256',
      ...(prompt !== undefined && { prompt }),
    };
    const url = await this.#use((provider) => oidc.buildAuthorizationUrl(provider, parameters));
    return { url, state, nonce, codeVerifier };
  }

  /** Redeems the code in the query of a callback, and returns the user's claims. Throws `SIGN_IN_FAILED` if the provider refuses. */
  complete(query: URLSearchParams, login: PendingLogin): Promise<Readonly<Record<string, unknown>>> {
    return this.#use(async (provider) => {
      const tokens = await oidc.authorizationCodeGrant(provider, new URL(`?${query}`, this.#callbackUrl()), {
        expectedState: login.state,
        expectedNonce: login.nonce,
        pkceCodeVerifier: login.codeVerifier,
      });
      // With `expectedNonce`, a response without an ID token is rejected.
      const claims = tokens.claims() as oidc.IDToken;
      if (!this.#config.userInfo || provider.serverMetadata().userinfo_endpoint === undefined) return claims;
      return { ...(await oidc.fetchUserInfo(provider, tokens.access_token, claims.sub)), ...claims };
    });
  }

  /** Returns the page that ends the provider's own session and leads back to `home`; undefined if it has none. */
  logoutUrl(home: URL): Promise<URL | undefined> {
    return this.#use((provider) =>
      provider.serverMetadata().end_session_endpoint === undefined
        ? undefined
        : oidc.buildEndSessionUrl(provider, { post_logout_redirect_uri: home.href }),
    );
  }

  /** Each use begins with discovery, so that no browser is sent to a provider that is down. Concurrent uses share the request. */
  async #use<Result>(work: (provider: oidc.Configuration) => Result | Promise<Result>): Promise<Result> {
    this.#discovering ??= this.#discover().finally(() => {
      this.#discovering = undefined;
    });
    const provider = await this.#discovering;
    try {
      return await work(provider);
    } catch (error) {
      throw this.#explain(error);
    }
  }

  async #discover(): Promise<oidc.Configuration> {
    const { issuer, clientId, clientAuthentication } = this.#config;
    const withSecret = clientAuthentication === 'client_secret_post' ? oidc.ClientSecretPost : oidc.ClientSecretBasic;
    try {
      return await oidc.discovery(new URL(issuer), clientId, {}, withSecret(await readSecret(this.#config)), {
        timeout: timeoutSeconds,
        // The configuration allows HTTP only on this machine.
        execute: issuer.startsWith('http:') ? [oidc.allowInsecureRequests] : [],
      });
    } catch (error) {
      throw this.#unavailable(error);
    }
  }

  #explain(error: unknown): GrapevineError {
    const failed = (message: string): GrapevineError => new GrapevineError('SIGN_IN_FAILED', message);
    if (error instanceof oidc.AuthorizationResponseError || error instanceof oidc.ResponseBodyError) {
      if (error.error === 'invalid_grant')
        return failed('The provider rejected the code: it was used already or has expired.');
      return failed(
        `The provider refused the sign-in: ${errorCodePattern.test(error.error) ? error.error : 'no reason'}.`,
      );
    }
    if (error instanceof oidc.WWWAuthenticateChallengeError)
      return failed('The provider rejected the credentials of the gateway.');
    if (error instanceof oidc.ClientError && failedChecks.has(error.code)) {
      // The cause names the parameter or claim.
      const { message } = error.cause instanceof Error ? error.cause : error;
      return failed(`The response of the provider was rejected: ${message}.`);
    }
    return this.#unavailable(error);
  }

  #unavailable(cause: unknown): GrapevineError {
    const message = `The provider ${this.#config.issuer} cannot be reached, or its response is unusable.`;
    return new GrapevineError('PROVIDER_UNAVAILABLE', message, { cause, retryAfterSeconds: 5 });
  }

  #callbackUrl(): URL {
    return new URL(callbackPath, this.#config.publicUrl);
  }
}

async function readSecret({ clientSecretFile: path }: SignInConfig): Promise<string> {
  const unusable = (reason: string): GrapevineError =>
    new GrapevineError('CONFIG_INVALID', `Cannot use the client secret in ${path}: ${reason}`);
  const text = await readFile(path, 'utf8').catch((error: Error) => {
    throw unusable(error.message);
  });
  if (text.trim() === '') throw unusable('the file is empty');
  return text.trim();
}
