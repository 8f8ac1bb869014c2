import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http2';
import { after, before, describe, test } from 'node:test';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { CookieJar } from '../../fixtures/cookie-jar.ts';
import { initWith, openWaiting } from '../../fixtures/graphql-socket.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { type OpenIdProvider, startOpenIdProvider } from '../../fixtures/servers/openid-provider.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { ask } from '../support/ask.ts';
import { echoWebSocket } from '../support/echo-websockets.ts';
import { Http2Client } from '../support/http2-client.ts';
import { sendRaw } from '../support/raw-connection.ts';
import { type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';
import { slowPoints } from '../support/slow-points.ts';

const publicUrl = 'https://chat.example.org';
const app = 'https://app.example.org';
const asUser = { 'grapevine-session': 'any' };
const sessionCookie = '__Host-grapevine-session';
const setCookies = ['theme=light', `${sessionCookie}=x; Path=/; Secure`, '=grapevine-session=x', 'grapevine-login-a=x'];
const resources = new AsyncDisposableStack();
let provider: OpenIdProvider;
let gateway: RunningGateway;
let http2Url: string;

function authOf(signIn) {
  const claims = {
    everyone: ['messages:read:users/{sub}/*', 'messages:read:rooms/{rooms}'],
    grants: { groups: { staff: ['orders:read'] } },
  };
  return {
    issuers: { id: { issuer: provider.url, audience: 'api', claims } },
    signIn: { ...provider.signIn, rate: { perSecond: 1_000, burst: 1_000 }, ...signIn },
  };
}

async function startGateway(signIn = {}, settings = {}, points = undefined) {
  const route = (engine, upstream) => ({ name: engine, path: `/${engine}`, upstream, engine, scopes: 'public' });
  const started = await startRunningGateway(
    {
      auth: authOf(signIn),
      cors: { origins: [app], credentials: true },
      upstreams: { calls: [http2Url] },
      extraRoutes: [
        route('proxy', 'web'),
        route('dispatch', 'web'),
        route('http2', 'calls'),
        {
          name: 'orders',
          path: '/orders',
          upstream: 'web',
          scopes: 'orders:read',
          claimHeaders: { 'x-email': 'email' },
        },
        { name: 'wiki-api', path: '/wiki/api', upstream: 'web', scopes: 'authenticated' },
        { name: 'wiki', path: '/wiki/**', upstream: 'web', scopes: 'authenticated', pages: true },
        { name: 'news', path: '/news', upstream: 'web', scopes: 'public', optionalToken: true, pages: true },
        { name: 'overview', path: '/overview', scopes: 'authenticated', compose: { orders: { path: '/orders' } } },
      ],
      ...settings,
    },
    undefined,
    undefined,
    points,
  );
  started.web.upgradeWith(echoWebSocket);
  return Object.assign(started, { [Symbol.asyncDispose]: started.stop });
}

const browser = (at = gateway) => new CookieJar(at.url, publicUrl);

async function signedIn(user, at = gateway) {
  const jar = browser(at);
  const response = await jar.signIn(user);
  assert.equal(response.status, 303, await response.text());
  return jar;
}

const userAt = (at, jar) => fetch(`${at.url}/auth/user`, { headers: { ...asUser, cookie: jar.header } });

async function assertProblem(responding, code, detail = /./) {
  const problem = await (await responding).json();
  assert.equal(problem.code, code, JSON.stringify(problem));
  assert.match(problem.detail, detail);
}

/** Resolves with the open socket, or with undefined if it was refused. */
function openSocket(jar, headers, protocols = [], at = gateway) {
  const url = `ws://127.0.0.1:${at.port}/web/graphql`;
  const socket = new WebSocket(url, { protocols, headers: { cookie: jar.header, ...headers } });
  resources.defer(() => socket.close());
  return new Promise((resolve) => {
    socket.onopen = () => resolve(socket);
    socket.onerror = () => resolve(undefined);
  });
}

const echoCookie = ({ headers }, response) => {
  response.setHeader('set-cookie', setCookies);
  response.end(headers.cookie);
};

before(async () => {
  provider = resources.use(await startOpenIdProvider(publicUrl));
  const http2 = resources.adopt(createServer(echoCookie), (server) => void server.close());
  await once(http2.listen(0, '127.0.0.1'), 'listening');
  http2Url = `http://127.0.0.1:${http2.address().port}`;
  gateway = resources.use(await startGateway());
});
after(() => resources.disposeAsync());

describe('signing in', () => {
  test('ends at the return address with a sealed cookie, and grants what tokens of the issuer get', async () => {
    provider.claims.set('ada', { name: 'Ada Lovelace', rooms: ['a', 'b'] });
    const jar = browser();
    const response = await jar.signIn('ada', `?returnTo=${encodeURIComponent('/rooms/a?x=1#end')}`);
    assert.equal(response.headers.get('location'), `${publicUrl}/rooms/a?x=1#end`);
    assert.match(
      response.headers.getSetCookie().at(-1),
      /^__Host-grapevine-session=[\w.-]+; Max-Age=28800; Path=\/; HttpOnly; SameSite=Lax; Secure$/,
    );
    assert.doesNotMatch(jar.header, /grapevine-login/);
    const { tag, ...user } = await (await userAt(gateway, jar)).json();
    const scopes = ['messages:read:rooms/a', 'messages:read:rooms/b', 'messages:read:users/id:3Aada/*'];
    assert.deepEqual(user, {
      id: 'id:ada',
      claims: { name: 'Ada Lovelace', email: 'ada@example.org' },
      scopes,
      expiresAt: new Date(gateway.clock.wallMs() + 8 * 3_600_000).toISOString(),
    });
    const call = await jar.fetch('/mobile/v1/topics', { headers: { 'grapevine-session': tag } });
    assert.equal(call.status, 200);
    const identity = gateway.identities.verify(gateway.mobile.received.at(-1).headers['grapevine-identity']);
    assert.deepEqual([identity.subject, identity.scopes], ['id:ada', scopes]);
  });

  test('sends the client secret in the body, or on request in the Authorization header', async () => {
    await using basic = await startGateway({ clientAuthentication: 'client_secret_basic' });
    await signedIn('ada');
    await signedIn('ada', basic);
    assert.deepEqual(provider.authentications.slice(-2), ['client_secret_post', 'client_secret_basic']);
  });

  test('works in two tabs at once, and signing out ends both sessions', async () => {
    const jar = browser();
    const first = await jar.authorize({ user: 'ada' }, '?returnTo=/first');
    const second = await jar.authorize({ user: 'ada' }, `?returnTo=${app}/second`);
    assert.equal((await jar.fetch(second)).headers.get('location'), `${app}/second`);
    const earlier = { header: jar.header };
    assert.equal((await jar.fetch(first)).headers.get('location'), `${publicUrl}/first`);
    assert.equal((await userAt(gateway, earlier)).status, 200);
    await jar.fetch('/auth/logout', { method: 'POST', headers: asUser });
    await assertProblem(userAt(gateway, earlier), 'SIGNED_OUT', /signed out/);
  });

  test('as another user ends the previous session, and pages of the previous user cannot act as the new one', async () => {
    const jar = await signedIn('ada');
    const earlier = { header: jar.header };
    const { tag } = await (await userAt(gateway, jar)).json();
    await jar.signIn('bob');
    await assertProblem(userAt(gateway, earlier), 'SIGNED_OUT');
    const call = jar.fetch('/mobile/v1/topics', { headers: { 'grapevine-session': tag } });
    await assertProblem(call, 'SIGNED_OUT', /another user/);
    assert.equal(await openSocket(jar, { origin: publicUrl }, ['chat', `session.${tag}`]), undefined);
    await until(() => gateway.logs.some(({ path, code }) => path === '/web/graphql' && code === 'SIGNED_OUT'));
    const logout = await jar.fetch('/auth/logout', { method: 'POST', headers: { 'grapevine-session': tag } });
    assert.deepEqual([logout.status, logout.headers.getSetCookie()], [401, []]);
    assert.equal((await userAt(gateway, jar)).status, 200);
  });

  test('keeps the cookies of abandoned attempts small', async () => {
    const jar = browser();
    for (let attempt = 0; attempt < 20; attempt++) await jar.fetch('/auth/login');
    assert.ok(jar.header.length < 5_000, `${jar.header.length}`);
    assert.equal((await jar.signIn('ada')).status, 303);
  });

  test('fails with a wrong state, or in another browser', async () => {
    const jar = browser();
    const callback = await jar.authorize({ user: 'ada' });
    await assertProblem(browser().fetch(callback), 'SIGN_IN_FAILED', /state/);
    for (const state of ['state=other', '$&x', '']) {
      await assertProblem(jar.fetch(callback.replace(/state=[^&]+/, state)), 'SIGN_IN_FAILED', /state/);
    }
    assert.ok(!jar.cookies.has(sessionCookie));
  });

  test('fails with a code that was used, or that belongs to another attempt', async () => {
    const jar = browser();
    const callback = await jar.authorize({ user: 'ada' });
    const cookie = jar.header;
    await jar.fetch(callback);
    await assertProblem(browser().fetch(callback), 'SIGN_IN_FAILED', /completed already/);
    await assertProblem(jar.fetch(callback, { headers: { cookie } }), 'SIGN_IN_FAILED', /rejected the code/);
    const [code] = /code=[^&]+/.exec(await browser().authorize({ user: 'bob' }));
    const mixed = (await jar.authorize({ user: 'ada' })).replace(/code=[^&]+/, code);
    await assertProblem(jar.fetch(mixed), 'SIGN_IN_FAILED', /rejected the code/);
  });

  test('fails if the user cancels, or the callback is malformed', async () => {
    const jar = browser();
    await assertProblem(jar.fetch(await jar.authorize({ cancel: '' })), 'SIGN_IN_FAILED', /access_denied/);
    for (const [part, other] of [
      [/code=[^&]+/, ''],
      [/code=[^&]+/, '$&&$&'],
      [/iss=[^&]+/, 'iss=other'],
      [/code=[^&]+/, '$&&id_token=x'],
      [/code=[^&]+/, '$&&response=x'],
    ]) {
      await assertProblem(jar.fetch((await jar.authorize({ user: 'ada' })).replace(part, other)), 'SIGN_IN_FAILED');
    }
  });

  test('refuses foreign return addresses, with a page for browsers', async () => {
    const foreign = ['https://other.example', '//other.example', '/\\other.example', 'javascript:1', 'http://'];
    const similar = [`${publicUrl}.example`, `${publicUrl}@other.example`, `blob:${publicUrl}/1`];
    for (const returnTo of [...foreign, ...similar, `/${'x'.repeat(2_000)}`]) {
      await assertProblem(
        browser().fetch(`/auth/login?${new URLSearchParams({ returnTo })}`),
        'RETURN_ADDRESS_REFUSED',
      );
    }
    const page = await browser().fetch('/auth/login?returnTo=//other.example', { headers: { accept: 'text/html' } });
    assert.deepEqual([page.status, page.headers.get('content-type')], [400, 'text/html; charset=utf-8']);
    assert.match(await page.text(), /RETURN_ADDRESS_REFUSED/);
  });

  test('refuses other methods, whose names HTTP/2 leaves to the client', async (t) => {
    const client = new Http2Client(gateway.url);
    t.after(() => client.close());
    for (const method of ['PUT', 'constructor', 'toString', 'valueOf', '__proto__']) {
      const { status, headers, body } = await client.ask('/auth/login', { ':method': method });
      assert.deepEqual([status, headers.allow], [405, 'GET'], `${method}: ${body.slice(0, 200)}`);
    }
  });

  test('fits 150 rooms into the cookie, and says so if a session is too large', async () => {
    provider.claims.set('busy', { rooms: Array.from({ length: 150 }, () => randomBytes(8).toString('hex')) });
    await signedIn('busy');
    provider.claims.set('long', { rooms: Array.from({ length: 60 }, () => randomBytes(50).toString('hex')) });
    await assertProblem(browser().signIn('long'), 'SIGN_IN_FAILED', /at most 4096/);
  });

  test('is limited by address, unlike /auth/user', async () => {
    await using limited = await startGateway({ rate: { perSecond: 1, burst: 2 } });
    const responses = await Promise.all(Array.from({ length: 40 }, () => browser(limited).fetch('/auth/callback')));
    await assertProblem(
      responses.find(({ status }) => status === 429),
      'RATE_LIMITED',
    );
    await assertProblem(userAt(limited, browser()), 'SIGNED_OUT');
  });

  test('that was admitted is completed, however many others are refused at its address', async () => {
    await using limited = await startGateway({ rate: { perSecond: 2, burst: 2 } }, {}, slowPoints);
    const [ada, bob] = [browser(limited), browser(limited)];
    const callbacks = [await ada.authorize({ user: 'ada' }), await bob.authorize({ user: 'bob' })];
    const page = await browser(limited).fetch('/auth/login', { headers: { accept: 'text/html' } });
    assert.deepEqual([page.status, page.headers.get('retry-after')], [429, '1']);
    assert.match(page.headers.get('content-type'), /html/);
    const posted = await bob.fetch('/auth/callback', { method: 'POST', body: 'state=1' });
    assert.equal(posted.status, 303);
    assert.equal((await ada.fetch(callbacks[0])).status, 303);
    assert.equal((await bob.fetch(callbacks[1])).status, 303);
    assert.equal((await userAt(limited, bob)).status, 200);
  });

  test('counts repeated callbacks, because each calls the provider', async () => {
    await using limited = await startGateway({ rate: { perSecond: 2, burst: 2 } }, {}, slowPoints);
    const login = await fetch(`${limited.url}/auth/login`, { redirect: 'manual' });
    const state = new URL(login.headers.get('location')).searchParams.get('state');
    const headers = { cookie: login.headers.getSetCookie()[0].split(';')[0] };
    for (const code of ['SIGN_IN_FAILED', 'SIGN_IN_FAILED', 'RATE_LIMITED']) {
      await assertProblem(fetch(`${limited.url}/auth/callback?code=1&state=${state}`, { headers }), code);
    }
  });

  test('a page that retries with an invalid cookie does not lock out the sessions at its address', async () => {
    await using limited = await startGateway({}, { rateLimit: { address: { perSecond: 3, burst: 3 } } }, slowPoints);
    const jar = await signedIn('ada', limited);
    const headers = { ...asUser, cookie: `${sessionCookie}=invalid` };
    const statuses = [];
    for (let count = 0; count < 5; count++)
      statuses.push((await fetch(`${limited.url}/auth/user`, { headers })).status);
    assert.deepEqual(statuses, [401, 401, 401, 429, 429]);
    await assertProblem(userAt(limited, browser(limited)), 'SIGNED_OUT');
    assert.equal((await userAt(limited, jar)).status, 200);
  });

  test('/auth/user counts for the rate of its principal', async () => {
    await using limited = await startGateway({}, { rateLimit: { principal: { perSecond: 2, burst: 2 } } }, slowPoints);
    const [ada, bob] = [await signedIn('ada', limited), await signedIn('bob', limited)];
    const statuses = [];
    for (const jar of [ada, ada, ada, bob]) statuses.push((await userAt(limited, jar)).status);
    assert.deepEqual(statuses, [200, 200, 429, 200]);
  });

  test('needs a known issuer, a client secret and a key at the start', async () => {
    const missing = `${provider.signIn.keyFile}.missing`;
    assert.throws(
      () => configSchema.parse({ gateway: { auth: authOf({ issuer: `${provider.url}/` }) } }),
      /to gateway.auth.issuers/,
    );
    const wrong = { clientSecretFile: missing, keyFile: missing };
    for (const [option, value] of Object.entries(wrong)) {
      await assert.rejects(startGateway({ [option]: value }), { code: 'CONFIG_INVALID', message: new RegExp(value) });
    }
  });

  test('fails while the provider is down, but gateways start and sessions work', async () => {
    const jar = await signedIn('ada');
    const callback = await jar.authorize({ user: 'ada' });
    await provider.pause();
    await using later = await startGateway();
    try {
      await assertProblem(jar.fetch(callback), 'PROVIDER_UNAVAILABLE');
      await assertProblem(jar.fetch('/auth/login'), 'PROVIDER_UNAVAILABLE');
      await assertProblem(browser(later).fetch('/auth/login'), 'PROVIDER_UNAVAILABLE');
      assert.equal((await userAt(later, jar)).status, 200);
    } finally {
      await provider.resume();
    }
    await signedIn('ada', later);
  });
});

describe('with the habits of providers and browsers', () => {
  const locationOf = async (responding) => new URL((await responding).headers.get('location'));

  test('the Back button leads a signed-in user to the application', async () => {
    const jar = browser();
    const callback = await jar.authorize({ user: 'ada' });
    await jar.fetch(callback);
    assert.equal((await jar.fetch(callback)).headers.get('location'), `${publicUrl}/`);
  });

  test('a claim that does not fit into the cookie is left out', async () => {
    provider.claims.set('wordy', { name: randomBytes(4_000).toString('base64') });
    const { claims } = await (await userAt(gateway, await signedIn('wordy'))).json();
    assert.deepEqual(claims, { email: 'wordy@example.org' });
  });

  test('the password for a proxy hides neither a session nor an API key', async () => {
    const authorization = `Basic ${btoa('team:staging')}`;
    const jar = await signedIn('ada');
    assert.equal((await jar.fetch('/mobile/v1/topics', { headers: { ...asUser, authorization } })).status, 200);
    const withKey = browser().fetch('/mobile/v1/topics', { headers: { authorization, 'x-api-key': 'x' } });
    assert.doesNotMatch((await (await withKey).json()).detail, /not both/);
  });

  test('the provider gets the ID token once, and only after the page has signed out', async () => {
    const jar = await signedIn('ada');
    const hint = async () => (await locationOf(jar.fetch('/auth/logout/provider'))).searchParams.get('id_token_hint');
    assert.equal(await hint(), null);
    const logout = await jar.fetch('/auth/logout', { method: 'POST', headers: asUser });
    assert.match(logout.headers.getSetCookie().at(-1), /^__Secure-.*Max-Age=300; Path=\/auth\/logout; HttpOnly/);
    assert.equal(JSON.parse(Buffer.from(String(await hint()).split('.')[1], 'base64url')).sub, 'ada');
    assert.equal(await hint(), null);
  });

  test('the provider gets configured parameters, and the allowed ones of the page', async () => {
    const logoutUrl = 'https://id.example.org/logout?logout_uri=x';
    await using own = await startGateway({
      parameters: { organization: 'a' },
      pageParameters: ['login_hint', 'organization'],
      logoutUrl,
    });
    const { searchParams } = await locationOf(
      browser(own).fetch('/auth/login?login_hint=ada&organization=b&max_age=9&scope=x&prompt=create'),
    );
    const found = ['login_hint', 'organization', 'max_age', 'scope', 'prompt'].map((name) => searchParams.get(name));
    assert.deepEqual(found, ['ada', 'a', null, 'openid profile email', 'create']);
    await assertProblem(browser(own).fetch(`/auth/login?login_hint=${'x'.repeat(257)}`), 'INVALID_ARGUMENT');
    assert.equal((await locationOf(browser(own).fetch('/auth/logout/provider'))).href, logoutUrl);
    assert.throws(
      () => configSchema.parse({ gateway: { auth: authOf({ pageParameters: ['redirect_uri'] }) } }),
      /sets this parameter itself/,
    );
  });

  test('prompt=none returns without a session if the provider knows no user', async () => {
    const jar = browser();
    const callback = await locationOf(jar.fetch(await locationOf(jar.fetch('/auth/login?prompt=none&returnTo=/a'))));
    assert.equal((await locationOf(jar.fetch(callback))).href, `${publicUrl}/a`);
    assert.ok(!jar.cookies.has(sessionCookie));
  });

  test('the callback may be a form, which comes without cookies', async () => {
    const jar = browser();
    const post = (body) => browser().fetch('/auth/callback', { method: 'POST', body });
    const { searchParams } = new URL(await jar.authorize({ user: 'ada' }));
    await jar.fetch(await locationOf(post(`${searchParams}&user=%7B%7D`)));
    assert.equal((await userAt(gateway, jar)).status, 200);
    await assertProblem(post('x'.repeat(9_000)), 'SIGN_IN_FAILED', /more than 8192 bytes/);
  });

  test('the reasons of the provider are logged, and not shown', async () => {
    const clientSecretFile = `${provider.signIn.clientSecretFile}.wrong`;
    await writeFile(clientSecretFile, 'wrong');
    for (const clientAuthentication of ['client_secret_post', 'client_secret_basic']) {
      await using own = await startGateway({ clientSecretFile, clientAuthentication });
      await assertProblem(
        browser(own).signIn('ada'),
        'SIGN_IN_FAILED',
        /invalid_client\. The log of the gateway has its explanation\.$/,
      );
      assert.match(JSON.stringify(own.logs), /client authentication failed/);
    }
  });

  test('the client secret may be saved as UTF-16', async () => {
    const clientSecretFile = `${provider.signIn.clientSecretFile}.wide`;
    await writeFile(clientSecretFile, `\ufeff${await readFile(provider.signIn.clientSecretFile)}`, 'utf16le');
    await using own = await startGateway({ clientSecretFile });
    await signedIn('ada', own);
  });

  test('an account without a required claim cannot sign in', async () => {
    const auth = authOf({});
    auth.issuers.id.claims.require = { groups: '*' };
    await using own = await startGateway({}, { auth });
    provider.claims.set('member', { groups: ['a'] });
    await signedIn('member', own);
    await assertProblem(browser(own).signIn('stranger'), 'FORBIDDEN', /its claim groups/);
    await using replaced = await startGateway({}, { auth: { ...auth, signIn: { ...auth.signIn, require: {} } } });
    await signedIn('stranger', replaced);
  });
});

describe('a session', () => {
  test('counts only with the header, and not from other origins', async () => {
    const jar = await signedIn('ada');
    for (const [path, method] of [
      ['/web/graphql', 'POST'],
      ['/auth/user', 'GET'],
      ['/auth/logout', 'POST'],
    ]) {
      await assertProblem(jar.fetch(path, { method }), 'UNAUTHENTICATED', /Grapevine-Session/);
      const from = (origin) => jar.fetch(path, { method, headers: { ...asUser, origin } });
      for (const origin of ['https://other.example.org', 'null']) await assertProblem(from(origin), 'FORBIDDEN');
      assert.ok((await from(app)).ok);
    }
  });

  test('is not open to origins that CORS allows without credentials', async () => {
    await using open = await startGateway({}, { cors: { origins: [app] } });
    assert.equal(await openSocket(await signedIn('ada'), { origin: app }, [], open), undefined);
  });

  test('opens WebSockets only from allowed origins, and signing out closes them', async () => {
    const jar = await signedIn('ada');
    assert.equal(await openSocket(jar, { origin: 'https://other.example.org' }), undefined);
    assert.equal(await openSocket(jar, {}), undefined);
    const closed = once(await openSocket(jar, { origin: publicUrl }), 'close');
    assert.equal((await jar.fetch('/auth/logout', { method: 'POST', headers: asUser })).status, 204);
    assert.ok(!jar.cookies.has(sessionCookie));
    await closed;
  });

  test('yields to a token in connectionParams, and counts without one', async (t) => {
    const { header: cookie } = await signedIn('ada');
    let identity = '';
    gateway.web.upgradeWith((request, socket) => {
      identity = request.headers[identityHeader];
      echoWebSocket(request, socket);
    });
    const callerWith = async (params) => {
      const socket = await openWaiting(t, gateway.url, { cookie, origin: publicUrl });
      socket.send(initWith(params));
      await once(socket, 'message');
      return gateway.identities.verify(identity).subject;
    };
    assert.equal(await callerWith({ token: await gateway.token({ subject: 'bob' }) }), 'bob');
    assert.match(await callerWith({ authorization: '' }), /ada$/);
    const wrong = await openWaiting(t, gateway.url, { cookie, origin: publicUrl });
    wrong.send(initWith({ token: 'wrong' }));
    assert.equal((await wrong.closed)[0], 4403);
    await assert.rejects(openWaiting(t, gateway.url, { cookie, origin: 'https://other.example.org' }), /403/);
  });

  test('expires, also on open WebSockets', async () => {
    await using brief = await startGateway({ sessionSeconds: 60 });
    const jar = await signedIn('ada', brief);
    const closed = once(await openSocket(jar, { origin: publicUrl }, [], brief), 'close');
    brief.clock.advance(60_000);
    await assertProblem(jar.fetch('/web/graphql', { headers: asUser }), 'SIGNED_OUT', /expired/);
    await closed;
  });

  test('has scopes and claims for own services, also in the parts of a composed route', async () => {
    provider.claims.set('clerk', { groups: ['staff'] });
    await assertProblem((await signedIn('ada')).fetch('/orders', { headers: asUser }), 'FORBIDDEN');
    const response = await (await signedIn('clerk')).fetch('/overview', { headers: asUser });
    assert.equal(response.status, 200, await response.text());
    assert.equal(gateway.web.received.at(-1).headers['x-email'], 'clerk@example.org');
  });

  test('yields to a token', async () => {
    const jar = await signedIn('ada');
    await gateway.fetch('/mobile/v1/topics', { headers: { ...asUser, cookie: jar.header } });
    assert.equal(
      gateway.identities.verify(gateway.mobile.received.at(-1).headers['grapevine-identity']).subject,
      'alice',
    );
  });

  test('cannot be altered or made of another cookie', async () => {
    const jar = await signedIn('ada');
    const sealed = jar.cookies.get(sessionCookie);
    await jar.fetch('/auth/login');
    const [, login] = /login-[\w-]+=([^;]+)/.exec(jar.header);
    const altered = sealed.replace(/\.(.)([^.]+\.[^.]+)$/, (_, first, rest) => `.${first === 'A' ? 'B' : 'A'}${rest}`);
    for (const value of [altered, sealed.slice(0, -4), login, 'a.b.c.d.e', '%', '']) {
      await assertProblem(userAt(gateway, { header: `${sessionCookie}=${value}` }), 'SIGNED_OUT', /invalid/);
    }
  });

  test('lasts as long as its key is in the key file', async () => {
    const keyFile = `${provider.signIn.keyFile}.next`;
    const next = randomBytes(32).toString('hex');
    const before = await signedIn('ada');
    await writeFile(keyFile, `${next}\n${await readFile(provider.signIn.keyFile)}`);
    await using rotating = await startGateway({ keyFile });
    assert.equal((await userAt(rotating, before)).status, 200);
    const since = await signedIn('ada', rotating);
    await writeFile(`${keyFile}.only`, next);
    await using rotated = await startGateway({ keyFile: `${keyFile}.only` });
    assert.equal((await userAt(rotated, since)).status, 200);
    await assertProblem(userAt(rotated, before), 'SIGNED_OUT');
  });

  test('ends, with its WebSockets, ten minutes after its key was replaced in a running gateway', async () => {
    const keyFile = `${provider.signIn.keyFile}.replaced`;
    const [first, second, third] = [0, 1, 2].map(() => randomBytes(32).toString('hex'));
    await writeFile(keyFile, first);
    await using running = await startGateway({ keyFile });
    // The timer of the rotation is a real one, so only a change of the file makes the gateway look at its clock.
    const writeKeys = async (...keys) => {
      const changes = () => running.logs.filter(({ msg }) => /keys that open|another key/.test(msg)).length;
      const before = changes();
      await writeFile(`${keyFile}.new`, keys.join('\n'));
      await rename(`${keyFile}.new`, keyFile);
      await until('the gateway has read the keys', () => changes() > before);
    };
    const old = await signedIn('ada', running);
    const closed = once(await openSocket(old, { origin: publicUrl }, [], running), 'close');
    await writeKeys(second);
    assert.equal((await userAt(running, old)).status, 200);
    running.clock.advance(10 * 60_000);
    await writeKeys(second, third);
    await closed;
    await assertProblem(userAt(running, old), 'SIGNED_OUT', /key was removed/);
    assert.equal((await userAt(running, await signedIn('ada', running))).status, 200);
  });

  test('makes responses private, also from the cache', async () => {
    const jar = await signedIn('ada');
    gateway.mobile.respondWith((_request, response) => {
      response.writeHead(200, {
        'cache-control': 'public, max-age=60, s-maxage=600',
        'cdn-cache-control': 'max-age=9',
      });
      response.end();
    });
    for (const status of [/fwd=/, /hit/]) {
      const { headers } = await jar.fetch('/mobile/v1/topics/cached/messages', { headers: asUser });
      assert.match(headers.get('cache-status'), status);
      assert.equal(headers.get('cache-control'), 'private, max-age=60');
      assert.equal(headers.get('cdn-cache-control'), null);
      assert.match(headers.get('vary'), /cookie/);
    }
  });

  test('makes the response to a call private, also with several lines of Cache-Control', async () => {
    provider.claims.set('clerk', { groups: ['staff'] });
    const jar = await signedIn('clerk');
    gateway.web.respondWith((_request, response) => {
      response.writeHead(200, ['cache-control', 'public', 'cache-control', 'max-age=60']).end();
    });
    const init = { method: 'POST', headers: { ...asUser, 'content-type': 'application/grpc-web+proto' } };
    const { status, headers } = await jar.fetch('/orders', init);
    assert.deepEqual([status, headers.get('cache-control')], [200, 'private, max-age=60']);
  });
});

describe('upstreams can neither read nor set the cookies', () => {
  const cookie = `a=1; ${sessionCookie}=secret; b=2; __Host-grapevine-login-x=secret`;

  for (const engine of ['proxy', 'dispatch', 'http2']) {
    test(`with the engine ${engine}, by both versions of HTTP`, async () => {
      gateway.web.respondWith(echoCookie);
      const response = await fetch(`${gateway.url}/${engine}`, { headers: { cookie } });
      assert.deepEqual([await response.text(), response.headers.getSetCookie()], ['a=1; b=2', ['theme=light']]);
      const client = resources.adopt(new Http2Client(gateway.url), (one) => one.close());
      const { body, headers } = await client.ask(`/${engine}`, { cookie: cookie.split('; ') });
      assert.deepEqual([body, headers['set-cookie']], ['a=1; b=2', ['theme=light']]);
    });
  }

  test('in the handshake of a WebSocket', async () => {
    const { header } = await signedIn('ada');
    gateway.web.upgradeWith((_request, socket) => {
      const lines = setCookies.map((line) => `Set-Cookie: ${line}\r\n`).join('');
      socket.end(`HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n${lines}\r\n`);
    });
    const head = `Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nOrigin: ${publicUrl}\r\nCookie: ${header}`;
    const { text } = await sendRaw(gateway.port, `GET /web/graphql HTTP/1.1\r\n${head}\r\n\r\n`);
    assert.deepEqual(text.match(/^set-cookie: [^\r]*/gim), ['set-cookie: theme=light']);
    assert.doesNotMatch(gateway.web.upgrades.at(-1).headers.cookie, /grapevine/);
  });
});

test('a session stays in the cell that its claims named, and signing out ends it there', async () => {
  await using directory = await temporaryFolder();
  const cellAt = async (name, { url }) => {
    await writeFile(`${directory.path}/${name}`, name.repeat(32));
    return { edgeKeyFile: `${directory.path}/${name}`, upstreams: { web: [url], mobile: [url] } };
  };
  const cells = { eu: await cellAt('eu', gateway.web), us: await cellAt('us', gateway.mobile) };
  const upstreams = { shop: { instances: [gateway.web.url], actsForCaller: true } };
  const extraRoutes = [{ name: 'shop', path: '/shop', upstream: 'shop', scopes: 'authenticated' }];
  await using divided = await startGateway({}, { cells, cellClaim: 'name', upstreams, extraRoutes });
  provider.claims.set('eve', { name: 'us' });
  const jar = await signedIn('eve', divided);
  await jar.fetch('/shop', { headers: asUser });
  const authorization = `Bearer ${gateway.web.received.at(-1).headers['grapevine-identity']}`;
  const readByService = () => divided.fetch('/mobile/v1/of-eve', { headers: { authorization } });
  assert.equal((await readByService()).headers.get('grapevine-cell'), 'us');
  const read = (headers) => jar.fetch('/mobile/v1/of-eve', { headers: { ...asUser, ...headers } });
  assert.equal((await read()).headers.get('grapevine-cell'), 'us');
  assert.equal(gateway.mobile.received.at(-1).url, '/mobile/v1/of-eve');
  await assertProblem(read({ 'grapevine-cell': 'eu' }), 'WRONG_CELL');
  await assertProblem(userAt(gateway, jar), 'SIGNED_OUT', /cells of the gateway have changed/);
  await assertProblem(userAt(divided, await signedIn('eve')), 'SIGNED_OUT', /cells of the gateway have changed/);
  const earlier = { header: jar.header };
  await jar.fetch('/auth/logout', { method: 'POST', headers: asUser });
  await assertProblem(userAt(divided, earlier), 'SIGNED_OUT', /signed out/);
  await assertProblem(readByService(), 'REVOKED');
  provider.claims.set('eve', { name: 'asia' });
  assert.equal((await browser(divided).signIn('eve')).status, 403);
});

describe('with two cells', () => {
  async function startDivided(eu, more = {}) {
    const cellOf = async (name, options) => {
      const edgeKeyFile = `${provider.signIn.keyFile}.${name}`;
      await writeFile(edgeKeyFile, name.repeat(32));
      return { edgeKeyFile, upstreams: { web: [gateway.web.url], mobile: [gateway.mobile.url] }, ...options };
    };
    return startGateway(
      {},
      { cells: { eu: await cellOf('eu', eu), us: await cellOf('us') }, cellClaim: 'name', ...more },
    );
  }

  test('the sessions of a tenant end when it is removed', async () => {
    await using before = await startDivided({ claimValues: ['acme'] });
    await using after = await startDivided({});
    const jar = await signedIn('acme', before);
    assert.equal((await userAt(before, jar)).status, 200);
    await assertProblem(userAt(after, jar), 'SIGNED_OUT', /cells of the gateway have changed/);
  });

  test('the session of a cell that is down does not keep the next user out of another', async () => {
    await using before = await startDivided({});
    const down = [`http://127.0.0.1:${await lastingPort()}`];
    await using after = await startDivided(
      { upstreams: { web: down, mobile: down } },
      { revocations: { upstreams: ['web'] } },
    );
    const jar = browser(after);
    jar.cookies.set(sessionCookie, (await signedIn('eu', before)).cookies.get(sessionCookie));
    await assertProblem(userAt(after, jar), 'UNAVAILABLE');
    assert.equal((await jar.signIn('us')).status, 303);
  });
});

test('a route with pages sends a navigation to the sign-in, and then admits only it and the requests of own pages', async () => {
  const cookie = (await signedIn('ada')).header;
  const send = (path, method, mode, site, more = {}) =>
    ask(gateway.url + path, { method, headers: { 'sec-fetch-mode': mode, 'sec-fetch-site': site, ...more } });
  for (const more of [{}, { cookie: `${sessionCookie}=expired` }]) {
    const { status, headers } = await send('/wiki/a?b=c', 'GET', 'navigate', 'none', more);
    assert.deepEqual([status, headers.location], [303, `${publicUrl}/auth/login?returnTo=%2Fwiki%2Fa%3Fb%3Dc`]);
    assert.equal((await send('/news', 'GET', 'navigate', 'none', more)).status, 200);
  }
  for (const [path, method, mode, site, expected] of [
    ['/wiki/a', 'GET', 'navigate', 'cross-site', 200],
    ['/wiki/a.png', 'GET', 'no-cors', 'same-origin', 200],
    ['/wiki/a', 'POST', 'navigate', 'same-origin', 200],
    ['/wiki/a', 'POST', 'navigate', 'same-site', 401],
    ['/wiki/a.png', 'GET', 'no-cors', 'cross-site', 401],
    ['/orders', 'GET', 'navigate', 'same-origin', 401],
    ['/wiki/API', 'GET', 'navigate', 'cross-site', 401],
  ]) {
    assert.equal((await send(path, method, mode, site, { cookie })).status, expected, `${method} ${path} ${site}`);
  }
});
