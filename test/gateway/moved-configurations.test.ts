/** Three gateways of the kind that teams run with Kong, Traefik and KrakenD, each as one of our configurations. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { openCredentials } from '@grapevine/gateway/identify/open-credentials.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { makeApiKey } from '@grapevine/shared/identity/api-key.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { parse } from 'yaml';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { ask } from './support/ask.ts';
import { hmacKey, startRunningGateway } from './support/running-gateway.ts';

const [anon, admin] = [makeApiKey(systemRandom), makeApiKey(systemRandom)];

/** Both upstreams echo what they get. `send` returns the status, or for a forwarded request the echo. */
async function start(t: TestContext, yaml: string) {
  await using directory = await temporaryFolder();
  const files = { jwksFile: `${directory.path}/jwks.json`, apiKeysFile: `${directory.path}/keys.json` };
  const entry = ({ id, sha256 }, subject) => ({ id, sha256, subject, scopes: [], ownScopes: [`group:${subject}`] });
  await writeFile(files.apiKeysFile, JSON.stringify({ keys: [entry(anon, 'anon'), entry(admin, 'admin')] }));
  await writeFile(
    files.jwksFile,
    JSON.stringify({ keys: [{ kty: 'oct', alg: 'HS256', kid: 'hs', k: hmacKey.toString('base64url') }] }),
  );
  const { auth } = configSchema.parse({ gateway: { auth: files } }).gateway;
  const credentials = await openCredentials(auth, {
    clock: systemClock,
    logger: createLogger({ name: 'test', level: 'silent' }),
  });
  const gateway = await startRunningGateway(
    { standalone: true, ...parse(yaml, { merge: true }) },
    undefined,
    credentials,
  );
  t.after(() => gateway.stop());
  for (const name of ['web', 'mobile']) {
    gateway[name].respondWith(({ url, headers }, response) =>
      response
        .writeHead(200, { 'content-type': 'application/json' })
        .end(JSON.stringify({ at: `${name} ${url}`, ...headers })),
    );
  }
  const send = async (path, headers = {}) => {
    const { status, body } = await ask(gateway.url + path, { headers });
    return status === 200 ? JSON.parse(body) : status;
  };
  return { ...gateway, send };
}

test('a backend with keys in its own header, groups, and services below prefixes', async (t) => {
  const { send } = await start(
    t,
    `
routes:
  - {name: verify, path: /auth/v1/verify, rewrite: /verify, upstream: web, scopes: public, cors: upstream}
  - &keyed {name: auth, path: /auth/v1/**, rewrite: /, upstream: web, scopes: [group:anon, group:admin], cors: upstream,
      apiKeyHeader: apikey, keepHeaders: [authorization]}
  - {<<: *keyed, name: graphql, path: /graphql/v1/**, rewrite: /rpc/graphql, requestHeaders: {set: {content-profile: api}}}
  - {<<: *keyed, name: realtime, path: /realtime/v1/**, rewrite: /socket, webSockets: true}
  - {<<: *keyed, name: meta, path: /pg/**, scopes: group:admin, keepHeaders: [], requestHeaders: {set: {authorization: Bearer own}}}
  - {name: storage, path: /storage/v1/**, rewrite: /, upstream: web, scopes: public, rawPaths: true, keepHeaders: [authorization]}
  - {name: blocked, path: /api/internal/**, scopes: public, respond: {status: 403, body: Not from outside.}}
  - {name: studio, path: /**, upstream: mobile, scopes: public, ipAccess: {allow: [127.0.0.1]}}`,
  );
  assert.equal((await send('/auth/v1/verify?token=1')).at, 'web /verify?token=1');
  const user = await send('/auth/v1/user', { apikey: anon.key, authorization: 'Bearer of-the-user' });
  assert.deepEqual(
    [user.at, user.authorization, user['x-forwarded-prefix']],
    ['web /user', 'Bearer of-the-user', '/auth/v1'],
  );
  assert.equal((await send('/graphql/v1', { apikey: anon.key }))['content-profile'], 'api');
  assert.equal((await send('/pg/tables', { apikey: admin.key })).authorization, 'Bearer own');
  assert.equal((await send('/storage/v1/object/a%2Fb;1')).at, 'web /object/a%2Fb;1');
  assert.deepEqual(
    [await send('/auth/v1/user'), await send('/pg/tables', { apikey: anon.key }), await send('/api/internal/a')],
    [401, 403, 403],
  );
  assert.equal((await send('/projects')).at, 'mobile /projects');
});

test('a site whose application needs its host, with media from another server', async (t) => {
  const { send } = await start(
    t,
    `
routes:
  - {name: media, hosts: &site [shop.test, www.shop.test], path: /media/**, upstream: mobile, scopes: public, compress: true}
  - {name: site, hosts: *site, path: /**, upstream: web, scopes: public, keepHeaders: [host]}`,
  );
  const page = await send('/cart', { host: 'www.shop.test' });
  assert.deepEqual([page.at, page.host], ['web /cart', 'www.shop.test']);
  assert.equal((await send('/media/a.css', { host: 'shop.test' })).at, 'mobile /media/a.css');
  assert.equal(await send('/cart', { host: 'other.test' }), 404);
});

test('an API that joins calls, with roles, parameters in rewrites and a fixed response', async (t) => {
  const { send, token } = await start(
    t,
    `
cors: {origins: [http://localhost:3000]}
routes:
  - {name: user, path: '/people/{user}', rewrite: '/users/{user}/profile', upstream: web, scopes: public, hedgeAfterMs: 5000}
  - {name: repos, path: '/repos/{user}', rewrite: '/users/{user}/repos', upstream: mobile, scopes: public}
  - {name: both, path: '/git/{user}', scopes: public, compose: {user: {path: '/people/{user}'}, repos: {path: '/repos/{user}'}}}
  - {name: private, path: /private, upstream: web, scopes: role:moderator, rate: {perHour: 1}}
  - {name: version, path: /version, scopes: public, respond: {body: '{"v": 1}'}, answerHeaders: {set: {content-type: application/json}}}`,
  );
  const { user, repos } = (await send('/git/ada')).data;
  assert.deepEqual([user.at, repos.at], ['web /users/ada/profile', 'mobile /users/ada/repos']);
  const headers = { authorization: `Bearer ${await token({ algorithm: 'HS256', scope: 'role:moderator' })}` };
  assert.deepEqual(
    [await send('/private'), (await send('/private', headers)).at, await send('/private', headers)],
    [401, 'web /private', 429],
  );
  assert.deepEqual(await send('/version'), { v: 1 });
});
