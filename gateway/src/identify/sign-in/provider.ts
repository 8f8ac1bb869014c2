import { readFile } from 'node:fs/promises';
import type { SignInConfig } from '@grapevine/shared/config/gateway/sign-in-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import * as oidc from 'openid-client';
import { unusableCredentials } from '../credential-file.ts';
import type { PendingLogin } from './pending-logins.ts';
import { refusalOf } from './provider-refusal.ts';

const callbackPath = '/auth/callback';

/** The timeout of each request to the provider. A person waits for the response. */
const timeoutSeconds = 10;

export interface CompletedLogin {
  readonly claims: Readonly<Record<string, unknown>>;
  readonly idToken: string;
}

/**
 * The OpenID provider: authorization code flow with PKCE, state and nonce. Its access tokens never leave this class.
 * All methods throw `PROVIDER_UNAVAILABLE` if the provider cannot be reached or its response is unusable.
 */
export class Provider {
  readonly #config: SignInConfig;
  #discovering: Promise<oidc.Configuration> | undefined;

  private constructor(config: SignInConfig) {
    this.#config = config;
  }

  /**
   * Sends no request, so a gateway can start while the provider is down. Throws `CONFIG_INVALID` if there is no client
   * secret.
   */
  static async open(config: SignInConfig): Promise<Provider> {
    await readSecret(config);
    return new Provider(config);
  }

  /** Returns the provider's page for a new sign-in, and the secrets that `complete` needs. */
  async begin(
    ofPage: Readonly<Record<string, string>>,
  ): Promise<{ readonly url: URL } & Pick<PendingLogin, 'state' | 'nonce' | 'codeVerifier'>> {
    const state = oidc.randomState();
    const nonce = oidc.randomNonce();
    const codeVerifier = oidc.randomPKCECodeVerifier();
    const parameters = {
      ...ofPage,
      ...this.#config.parameters,
      redirect_uri: this.#callbackUrl().href,
      scope: this.#config.scope,
      state,
      nonce,
      code_challenge: await oidc.calculatePKCECodeChallenge(codeVerifier),
      code_challenge_method: 'S256',
    };
    const url = await this.#use((provider) => oidc.buildAuthorizationUrl(provider, parameters));
    return { url, state, nonce, codeVerifier };
  }

  /**
   * Redeems the code in the query of a callback, and returns the user's claims. Throws `SIGN_IN_FAILED` if the provider
   * refuses.
   */
  complete(query: URLSearchParams, login: PendingLogin): Promise<CompletedLogin> {
    return this.#use(async (provider) => {
      const tokens = await oidc.authorizationCodeGrant(provider, new URL(`?${query}`, this.#callbackUrl()), {
        expectedState: login.state,
        expectedNonce: login.nonce,
        pkceCodeVerifier: login.codeVerifier,
      });
      // With `expectedNonce`, a response without an ID token is rejected.
      const claims = tokens.claims() as oidc.IDToken;
      const idToken = tokens.id_token as string;
      if (!this.#config.userInfo || provider.serverMetadata().userinfo_endpoint === undefined)
        return { claims, idToken };
      const userInfo = await oidc
        .fetchUserInfo(provider, tokens.access_token, claims.sub)
        .catch((error: unknown) => this.#explain(error, 'the request for UserInfo'));
      return { claims: { ...userInfo, ...claims }, idToken };
    });
  }

  /**
   * Returns the page that ends the provider's own session and leads back to `home`; undefined if the provider has no
   * such page.
   */
  async logoutUrl(home: URL, idToken: string | undefined): Promise<URL | undefined> {
    if (this.#config.logoutUrl !== undefined) return new URL(this.#config.logoutUrl);
    return this.#use((provider) =>
      provider.serverMetadata().end_session_endpoint === undefined
        ? undefined
        : oidc.buildEndSessionUrl(provider, {
            post_logout_redirect_uri: home.href,
            ...(idToken && { id_token_hint: idToken }),
          }),
    );
  }

  /**
   * Each use begins with discovery, so that no browser is sent to a provider that is down. Concurrent uses share the
   * request.
   */
  async #use<Result>(work: (provider: oidc.Configuration) => Result | Promise<Result>): Promise<Result> {
    this.#discovering ??= this.#discover().finally(() => {
      this.#discovering = undefined;
    });
    const provider = await this.#discovering;
    try {
      return await work(provider);
    } catch (error) {
      return this.#explain(error, 'the sign-in');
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

  async #explain(error: unknown, what: string): Promise<never> {
    if (error instanceof GrapevineError) throw error;
    throw (await refusalOf(error, what)) ?? this.#unavailable(error);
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
  const unusable = (reason: string): GrapevineError => unusableCredentials('client secret', path, reason);
  const text = await readFile(path)
    .then(decodeText)
    .catch((error: Error) => {
      throw unusable(error.message);
    });
  if (text.trim() === '') throw unusable('the file is empty');
  return text.trim();
}
