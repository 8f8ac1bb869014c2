/** An OpenID provider for development only: it asks for no password. In production, Keycloak, Auth0 or Entra ID takes its place. */
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import OpenIdProvider from 'oidc-provider';
import { accounts, issuerName } from './accounts.ts';
import { accountsPage, errorPage } from './provider-pages.ts';

type IsBanned = (principal: string) => Promise<boolean>;

export interface Provider extends AsyncDisposable {
  readonly url: string;
  readonly clientId: string;
  readonly clientSecret: string;
  /** A revocation ends the sessions that a user has. For a ban, the provider must also refuse new ones. */
  refuse(isBanned: IsBanned): void;
}

const clientId = 'chat';
const day = 86_400;

export async function startProvider(publicUrl: string): Promise<Provider> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clientSecret = randomBytes(32).toString('hex');
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  let isBanned: IsBanned = async () => false;
  const maySignIn = async (sub: string) => accounts.has(sub) && !(await isBanned(`${issuerName}:${sub}`));

  const provider = new OpenIdProvider(url, {
    clients: [{ client_id: clientId, client_secret: clientSecret, redirect_uris: [`${publicUrl}/auth/callback`] }],
    jwks: { keys: [privateKey.export({ format: 'jwk' })] },
    cookies: { keys: [clientSecret] },
    claims: { openid: ['sub'], profile: ['role', 'rooms'] },
    findAccount: async (_context, sub) =>
      (await maySignIn(sub)) ? { accountId: sub, claims: () => ({ sub, ...accounts.get(sub) }) } : undefined,
    // Asks for no consent.
    loadExistingGrant: async ({ oidc }) => {
      const grant = new oidc.provider.Grant({ clientId, accountId: oidc.session?.accountId });
      grant.addOIDCScope('openid profile');
      await grant.save();
      return grant;
    },
    ttl: { AccessToken: day, Grant: day, IdToken: day, Interaction: day, Session: day },
    features: { devInteractions: { enabled: false } },
    renderError: (context, { error }) => {
      context.body = errorPage(error);
    },
  });

  async function chooseAccount(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const accountId = new URLSearchParams(await text(request)).get('account') ?? '';
    if (await maySignIn(accountId)) return provider.interactionFinished(request, response, { login: { accountId } });
    const choices = [...accounts].map(async ([sub, { rooms }]) => ({ sub, rooms, isBanned: !(await maySignIn(sub)) }));
    response.setHeader('content-type', 'text/html; charset=utf-8').end(accountsPage(await Promise.all(choices)));
  }

  const handle = provider.callback();
  server.on('request', (request, response) => {
    if (!request.url?.startsWith('/interaction/')) return void handle(request, response);
    chooseAccount(request, response).catch(() => response.writeHead(400).end('Please begin again in the chat.'));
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
