/** The routes of the manual's page on forward auth, with a real oauth2-proxy and a real provider. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { CookieJar } from '../../../fixtures/cookie-jar.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { startOpenIdProvider } from '../../../fixtures/servers/openid-provider.ts';
import { endWithThisProcess } from '../../../fixtures/started-processes.ts';
import { until } from '../../../fixtures/until.ts';
import { start } from '../../../gateway/own-routes.fixture.ts';

const tokenHeader = 'x-auth-request-access-token';

/** Each refresh token works once. The provider ends the session of a client that sends one again. */
const withRotatingTokens = (callback) => (usual) => ({
  ...usual,
  clients: [{ ...usual.clients[0], redirect_uris: [callback], grant_types: ['authorization_code', 'refresh_token'] }],
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  ttl: { ...usual.ttl, RefreshToken: 3_600 },
});

async function startOauth2Proxy(t, url, { issuer, clientId, clientSecretFile }) {
  const secret = (await readFile(clientSecretFile, 'utf8')).trim();
  const flags = [
    `--http-address=${url} --provider=oidc --oidc-issuer-url=${issuer} --code-challenge-method=S256`,
    `--client-id=${clientId} --client-secret=${secret} --email-domain=* --pass-access-token`,
    `--cookie-secret=${randomBytes(16).toString('hex')} --cookie-secure=false --cookie-refresh=1s`,
    '--reverse-proxy --upstream=static://202 --set-xauthrequest --skip-provider-button',
  ];
  const proxy = spawn('oauth2-proxy', flags.join(' ').split(' '), { stdio: 'ignore' });
  endWithThisProcess(proxy, 'SIGKILL');
  t.after(() => proxy.kill());
  await once(proxy, 'spawn');
  await until('oauth2-proxy listens', async () => (await fetch(`${url}/ping`)).ok);
}

/** Opens a page, follows its redirects, and fills in the provider's form. */
async function signIn(browser, page) {
  let response = await browser.fetch(page);
  while (response.headers.has('location')) {
    const url = new URL(response.headers.get('location'), response.url);
    const isForm = url.pathname.startsWith('/interaction/');
    response = await browser.fetch(url, isForm ? { method: 'POST', body: new URLSearchParams({ user: 'ada' }) } : {});
  }
  assert.equal(response.status, 200, await response.text());
}

test('a user stays signed in while oauth2-proxy refreshes the session', async (t) => {
  const auth = `http://127.0.0.1:${await lastingPort()}`;
  const forwardAuth = { upstream: 'mobile', copyHeaders: ['X-Auth-Request-Email', tokenHeader], timeoutMs: 60_000 };
  const gateway = await start(
    t,
    [
      { path: '/oauth2/**', upstream: 'mobile', transparent: true },
      { path: '/**', transparent: true, forwardAuth },
    ],
    { upstreams: { mobile: { instances: [auth], healthCheck: 'none' } } },
  );
  await using provider = await startOpenIdProvider(gateway.url, withRotatingTokens(`${gateway.url}/oauth2/callback`));
  await startOauth2Proxy(t, auth, provider.signIn);
  const browser = new CookieJar(gateway.url);
  await signIn(browser, '/page');

  const tokens = new Set([gateway.last().headers[tokenHeader]]);
  const status = await until('the session has ended, or has been refreshed twice', async () => {
    // With an override, oauth2-proxy is asked twice, and must not refresh twice with one token.
    const response = await browser.fetch('/posts/7', { method: 'POST', headers: { 'x-http-method-override': 'PUT' } });
    await response.text();
    tokens.add(gateway.last().headers[tokenHeader]);
    return (!response.ok || tokens.size === 3) && response.status;
  });
  assert.equal(status, 200);
  assert.equal(gateway.last().headers['x-auth-request-email'], 'ada@example.org');
});
