/** Signing in and out at a provider that others wrote, behind the nginx of docs/how-to/reverse-proxy.md with TLS. */
import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Agent } from 'undici';
import { CertificateAuthority } from '../../../fixtures/certificates.ts';
import { CookieJar } from '../../../fixtures/cookie-jar.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { startRunningGateway } from '../../../gateway/support/running-gateway.ts';
import { startDocumentedNginx } from '../../gateway/reverse-proxy/documented-nginx.ts';
import { callApi, startGlewlwyd } from './glewlwyd-server.ts';

const publicUrl = 'https://chat.example.org';

test('a user with many scopes signs in at Glewlwyd, calls an API, and signs out there', async () => {
  await using resources = new AsyncDisposableStack();
  const { path } = resources.use(await temporaryFolder());
  const provider = resources.use(await startGlewlwyd(path));
  const [secret, clientSecretFile, keyFile] = [
    randomBytes(16).toString('hex'),
    join(path, 'secret'),
    join(path, 'key'),
  ];
  await writeFile(clientSecretFile, secret);
  await writeFile(keyFile, randomBytes(32).toString('hex'));
  const user = { username: 'ada', password: randomBytes(16).toString('hex') };
  await provider.administer('POST', '/user', {
    ...user,
    name: 'Ada',
    email: 'ada@example.org',
    scope: ['openid', 'g_profile'],
    enabled: true,
  });
  await provider.administer('POST', '/client', {
    client_id: 'chat',
    name: 'Chat',
    confidential: true,
    client_secret: secret,
    redirect_uri: [`${publicUrl}/auth/callback`],
    post_logout_redirect_uris: `${publicUrl}/`,
    authorization_type: ['code'],
    token_endpoint_auth_method: ['client_secret_post'],
    scope: [],
    enabled: true,
  });

  // With these, the cookies exceed the default buffer of nginx.
  const everyone = Array.from({ length: 100 }, (_, room) => `messages:read:${hash('md5', String(room))}`);
  const auth = {
    issuers: { id: { issuer: provider.issuer, audience: 'api', claims: { everyone } } },
    signIn: { issuer: provider.issuer, clientId: 'chat', clientSecretFile, keyFile, publicUrl, scope: 'openid' },
  };
  const gateway = resources.adopt(await startRunningGateway({ auth }), (one) => one.stop());
  const authority = new CertificateAuthority(path, 'authority');
  const proxy = await startDocumentedNginx(path, authority.issue('proxy'), gateway.url);
  resources.defer(() => void proxy.child.kill());
  const dispatcher = new Agent({ connect: { ca: await readFile(authority.caFile) } });
  resources.defer(() => dispatcher.destroy());
  const jar = new CookieJar(`https://127.0.0.1:${proxy.port}`, publicUrl);
  const follow = async (url: string): Promise<string> => {
    const response = await jar.fetch(url, { dispatcher });
    const text = await response.text();
    return response.headers.get('location') ?? assert.fail(`${url}: ${response.status} ${text}`);
  };
  const call = (url: string, method = 'GET') =>
    jar.fetch(url, { dispatcher, method, headers: { 'grapevine-session': 'any' } });

  const authorization = await follow('/auth/login?returnTo=/rooms');
  assert.match(await follow(authorization), /login\.html/);
  await callApi(jar, 'POST', `${provider.url}/api/auth`, user);
  await callApi(jar, 'PUT', `${provider.url}/api/auth/grant/chat`, { scope: 'openid' });
  const callback = await follow(`${authorization}&g_continue`);
  assert.equal(await follow(callback), `${publicUrl}/rooms`);
  assert.deepEqual((await (await call('/auth/user')).json()).claims, { name: 'Ada', email: 'ada@example.org' });
  assert.equal((await call('/mobile/v1/topics')).status, 200);
  assert.equal(await follow(callback), `${publicUrl}/`, 'the Back button');

  assert.equal((await call('/auth/logout', 'POST')).status, 204);
  assert.equal((await call('/auth/user')).status, 401);
  // Glewlwyd has found its session by the ID token, and its page would now end it.
  const { searchParams } = new URL(await follow(await follow('/auth/logout/provider')));
  assert.deepEqual([searchParams.get('prompt'), searchParams.has('sid')], ['end_session', true], String(searchParams));
});
