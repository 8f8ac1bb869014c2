/**
 * Stands in for an OpenID provider such as Keycloak, Auth0 or Entra ID, with only what the gateway calls. It is for
 * development: anyone can choose any account, without a password.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { accounts, issuerName } from './accounts.ts';
import { accountsPage } from './accounts-page.ts';

type IsBanned = (principal: string) => Promise<boolean>;

export interface Provider extends AsyncDisposable {
  readonly url: string;
  readonly clientId: string;
  readonly clientSecret: string;
  /** A revocation ends the sessions that a user has. For a ban, the provider must also refuse new ones. */
  refuse(isBanned: IsBanned): void;
}

const clientId = 'chat';

export async function startProvider(publicUrl: string): Promise<Provider> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clientSecret = randomUUID();
  const { privateKey, publicKey } = await generateKeyPair('RS256');
  /** ID tokens by their code, until the gateway fetches them. */
  const idTokens = new Map<string, string>();
  let isBanned: IsBanned = async () => false;
  const maySignIn = async (sub: string) => accounts.has(sub) && !(await isBanned(`${issuerName}:${sub}`));

  /** Shows the accounts, and sends the browser back to the gateway when its user has chosen one. */
  async function authorize(query: URLSearchParams, account: string): Promise<Response> {
    if (!(await maySignIn(account))) {
      const choices = [...accounts].map(async ([sub, { rooms }]) => ({
        sub,
        rooms,
        isBanned: !(await maySignIn(sub)),
      }));
      const headers = { 'content-type': 'text/html; charset=utf-8' };
      return new Response(accountsPage(await Promise.all(choices)), { headers });
    }
    const claims = { iss: url, aud: clientId, sub: account, nonce: query.get('nonce'), ...accounts.get(account) };
    const idToken = new SignJWT(claims).setProtectedHeader({ alg: 'RS256' }).setIssuedAt().setExpirationTime('1 day');
    const code = randomUUID();
    idTokens.set(code, await idToken.sign(privateKey));
    const result = new URLSearchParams({ code, state: query.get('state') ?? '' });
    return Response.redirect(`${publicUrl}/auth/callback?${result}`, 303);
  }

  function redeem(form: URLSearchParams): Response {
    const code = form.get('code') ?? '';
    const idToken = form.get('client_secret') === clientSecret ? idTokens.get(code) : undefined;
    idTokens.delete(code);
    if (idToken === undefined) return Response.json({ error: 'invalid_grant' }, { status: 400 });
    return Response.json({ id_token: idToken, access_token: 'unused', token_type: 'Bearer' });
  }

  async function route(request: IncomingMessage): Promise<Response> {
    const { pathname, searchParams } = new URL(request.url ?? '/', url);
    const form = new URLSearchParams(await text(request));
    if (pathname === '/authorize') return authorize(searchParams, form.get('account') ?? '');
    if (pathname === '/token') return redeem(form);
    if (pathname === '/keys') return Response.json({ keys: [await exportJWK(publicKey)] });
    if (pathname !== '/.well-known/openid-configuration') return new Response(null, { status: 404 });
    const endpoints = { authorization_endpoint: `${url}/authorize`, token_endpoint: `${url}/token` };
    return Response.json({ issuer: url, ...endpoints, jwks_uri: `${url}/keys` });
  }

  server.on('request', async (request, response) => {
    const result = await route(request).catch((error: Error) => new Response(error.message, { status: 500 }));
    response.writeHead(result.status, Object.fromEntries(result.headers)).end(await result.text());
  });
  return {
    url,
    clientId,
    clientSecret,
    refuse: (check) => {
      isBanned = check;
    },
    [Symbol.asyncDispose]: async () => server.close().closeAllConnections(),
  };
}
