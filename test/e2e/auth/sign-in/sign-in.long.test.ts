/** The cookie sign-in in Chromium, with a cluster and a real provider. Saves screenshots in test/output/sign-in. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Browser } from 'playwright-core';
import { build } from 'rolldown';
import { root } from '../../../../tools/runner/test-files.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { type OpenIdProvider, startOpenIdProvider } from '../../../fixtures/servers/openid-provider.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine as command } from '../../command.ts';
import { startBrowser } from '../../operations/console/browser.ts';

/** For a browser and a cluster on a busy machine, in milliseconds. */
const timeout = 120_000;
const resources = new AsyncDisposableStack();
let provider: OpenIdProvider;
let cluster: Cluster;
let browser: Browser;
/**
 * Pages are on localhost and the provider on 127.0.0.1, which are two sites. Ports do not separate sites, so all pages
 * send the cookie.
 */
let gateway: string;
let allowedSite: string;
let otherSite: string;
let configure: (sessionSeconds: number) => Promise<void>;

async function serve(files) {
  const server = createServer(({ url }, response) => {
    const [type, body] = url.includes('client.js') ? ['text/javascript', files.script] : ['text/html', files.page];
    response.writeHead(200, { 'content-type': type }).end(body);
  });
  resources.defer(() => void server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://localhost:${server.address().port}`;
}

before(async () => {
  const { output } = await build({ input: join(root, 'client/src/connect.ts'), write: false });
  const files = { script: output[0].code, page: await readFile(join(import.meta.dirname, 'chat.html')) };
  [allowedSite, otherSite] = [await serve(files), await serve(files)];
  const basePort = await freeBasePort(3);
  gateway = `http://localhost:${basePort}`;
  provider = resources.use(await startOpenIdProvider(gateway));
  const { path } = resources.use(await temporaryFolder());
  const configFile = join(path, 'grapevine.yaml');
  const claims = { everyone: ['messages:read:rooms/*', 'messages:post:rooms/*'] };
  configure = (sessionSeconds) => {
    const settings = {
      workers: 2,
      auth: {
        issuers: { id: { issuer: provider.url, audience: 'chat', claims } },
        signIn: { ...provider.signIn, sessionSeconds },
      },
      cors: { origins: [allowedSite], credentials: true },
      upstreams: { app: [allowedSite.replace('localhost', '127.0.0.1')] },
      extraRoutes: [{ name: 'app', path: '/**', upstream: 'app', scopes: 'public' }],
    };
    return writeFile(configFile, JSON.stringify({ gateway: settings }));
  };
  await configure(3_600);
  const options = { dataDir: join(path, 'data'), basePort, nodes: 1, config: configFile };
  cluster = resources.adopt(await startCluster(options), stopCluster);
  browser = resources.adopt(await startBrowser(), (one) => one.close());
});
after(() => resources.disposeAsync());

async function newContext() {
  const context = await browser.newContext({ viewport: { width: 720, height: 420 } });
  context.setDefaultTimeout(timeout);
  return context;
}

async function open(context, url = gateway) {
  const page = await context.newPage();
  await page.goto(url);
  return page;
}

const shows = (page, text) => page.getByText(text).first().waitFor();
const isInState = (page, state) => page.locator(`#messages[data-state=${state}]`).waitFor({ state: 'attached' });
const screenshot = (page, name) => page.screenshot({ path: join(root, 'test/output/sign-in', `${name}.png`) });

async function enterName(page, user) {
  await page.getByLabel('Name').fill(user);
  await page.getByRole('button', { name: 'Continue' }).click();
}

async function signIn(page, user) {
  await page.click('#sign-in');
  await enterName(page, user);
  await shows(page, `Hello, ${user}`);
  await isInState(page, 'live');
  return page;
}

async function write(page, text) {
  await page.fill('#text', text);
  await page.click('#form button');
  await page.waitForFunction(() => document.querySelector('input').value === '');
}

async function storedMessages() {
  const headers = { authorization: `Bearer ${cluster.tokens.operator}`, 'cache-control': 'no-cache' };
  return (await fetch(`${cluster.gateway}/mobile/v1/topics/rooms%2Flobby/messages`, { headers })).text();
}

test('a user signs in, publishes, subscribes, and signs out in all tabs', async () => {
  await using context = await newContext();
  const page = await open(context, `${gateway}/chat?room=lobby#end`);
  await shows(page, 'Not signed in');
  await signIn(page, 'ada');
  assert.equal(page.url(), `${gateway}/chat?room=lobby#end`);
  const other = await open(context, `${allowedSite}/?gateway=${gateway}`);
  await isInState(other, 'live');
  await write(page, 'from the gateway’s origin');
  await write(other, 'from an allowed origin');
  await shows(other, 'id:ada: from the gateway’s origin');
  await shows(page, 'id:ada: from an allowed origin');
  await screenshot(page, 'signed-in');
  assert.doesNotMatch(await page.evaluate(() => document.cookie + JSON.stringify(localStorage)), /eyJ/);
  const [{ name, value }] = await context.cookies(gateway);

  await page.click('#sign-out');
  for (const tab of [page, other]) {
    await shows(tab, 'Not signed in');
    await shows(tab, 'SIGNED_OUT');
    await isInState(tab, 'SIGNED_OUT');
  }
  await screenshot(page, 'signed-out');
  assert.deepEqual(await context.cookies(gateway), []);
  await cluster.killAndAwait('gateway');
  const headers = { cookie: `${name}=${value}`, 'grapevine-session': 'any' };
  const copied = await until(() =>
    fetch(`${cluster.gateway}/auth/user`, { headers }).then((one) => one.status < 500 && one),
  );
  assert.match((await copied.json()).detail, /signed out/);
});

test('a page of another origin can neither call nor open a WebSocket with the cookie', async () => {
  await using context = await newContext();
  const own = await signIn(await open(context), 'ada');
  const attempts = async (url) => {
    const body = JSON.stringify({ query: '{ __typename }' });
    const call = (init) =>
      fetch(`${url}/web/graphql`, { method: 'POST', credentials: 'include', body, ...init }).then(
        ({ status }) => status,
        () => 'blocked',
      );
    const socket = new WebSocket(`${url.replace('http', 'ws')}/web/graphql`, 'graphql-transport-ws');
    const opening = new Promise((resolve) => {
      socket.onopen = socket.onerror = ({ type }) => resolve(type);
    });
    return [await call({ headers: { 'grapevine-session': 'any', 'content-type': 'application/json' } }), await opening];
  };
  assert.deepEqual(await (await open(context, allowedSite)).evaluate(attempts, gateway), [200, 'open']);
  const page = await open(context, otherSite);
  assert.deepEqual(await page.evaluate(attempts, gateway), ['blocked', 'error']);
  // Browsers send such a request without asking first, and without the header.
  const signOut = (url) =>
    fetch(`${url}/auth/logout`, { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(() => undefined);
  await page.evaluate(signOut, gateway);
  assert.equal(await own.evaluate(async () => (await grapevine.session.user())?.id), 'id:ada');
});

test('an outbox keeps the messages of one user until that user is back', async () => {
  await using context = await newContext();
  const page = await signIn(await open(context), 'ada');
  // The page loads, as from a service worker, but the gateway is unreachable.
  await page.route(/\/(auth|mobile|web)\//, (route) => route.abort());
  await page.reload();
  await write(page, 'written offline');

  // This tab has the same outbox, and must not empty it.
  const other = await context.newPage();
  await other.route(/\/mobile\//, (route) => route.abort());
  await other.goto(gateway);
  await shows(other, 'Hello, ada');
  await other.evaluate(() => void grapevine.session.signOut({ atProvider: true }));
  // The chat has a button of the same name as the provider's.
  await other.waitForURL(`${provider.url}/**`);
  await other.getByRole('button', { name: 'Sign out' }).click();
  await shows(other, 'Not signed in');
  await other.close();
  const bob = await signIn(await open(context), 'bob');
  await page.unrouteAll();
  await shows(page, 'Another user has signed in');
  await write(bob, 'from the next user');
  await shows(bob, 'id:bob: from the next user');
  assert.doesNotMatch(await storedMessages(), /written offline/);

  await bob.evaluate(() => grapevine.session.signIn({ prompt: 'login' }));
  await enterName(bob, 'ada');
  await shows(bob, 'Hello, ada');
  await bob.evaluate(() => outbox.flushed());
  const { messages } = await bob.evaluate(() => grapevine.messages('rooms/lobby'));
  assert.deepEqual(
    messages.filter(({ body }) => body === 'written offline').map(({ author }) => author),
    ['id:ada'],
  );
});

test('revoking a principal ends its session', async () => {
  await using context = await newContext();
  const page = await signIn(await open(context), 'mallory');
  const result = await command('revoke', '--subject', 'id:mallory', '--yes', '--data-dir', cluster.dataDir);
  assert.equal(result.ending, 0, result.stderr);
  await isInState(page, 'SIGNED_OUT');
  await shows(page, 'Not signed in');
});

test('a failed sign-in shows a page with the error', async () => {
  await using context = await newContext();
  const page = await open(context);
  const callback = page.waitForRequest(/auth\/callback/);
  await signIn(page, 'ada');
  await page.goto((await callback).url());
  assert.equal(page.url(), `${gateway}/`, 'a signed-in user sees no error');
  await context.clearCookies();
  const failures = {
    'used-code': [(await callback).url(), 'SIGN_IN_FAILED'],
    'wrong-state': [`${gateway}/auth/callback?code=a&state=b`, 'SIGN_IN_FAILED'],
    'foreign-return': [`${gateway}/auth/login?returnTo=${otherSite}`, 'RETURN_ADDRESS_REFUSED'],
    'provider-down': [`${gateway}/auth/login`, 'PROVIDER_UNAVAILABLE'],
  };
  await provider.pause();
  try {
    for (const [name, [url, code]] of Object.entries(failures)) {
      await page.goto(url);
      await shows(page, code);
      await screenshot(page, name);
    }
  } finally {
    await provider.resume();
  }
});

test('when a session expires, its subscription ends and the page is told', async () => {
  await configure(10);
  await cluster.killAndAwait('gateway');
  // On a busy machine, the session can expire before the page has subscribed.
  const signInUntilExpiry = async () => {
    const page = await open(resources.use(await newContext()));
    await page.click('#sign-in');
    await enterName(page, 'ada');
    await page.waitForURL(`${gateway}/`);
    await shows(page, 'Not signed in');
    return (await page.getAttribute('#messages', 'data-state')) !== null && page;
  };
  const page = await until('a session with a subscription has expired', signInUntilExpiry, timeout);
  await isInState(page, 'SIGNED_OUT');
  await shows(page, /SIGNED_OUT: .*expired/);
  assert.equal(
    await page.evaluate(() => grapevine.publish('rooms/lobby', 'late').catch(({ code }) => code)),
    'SIGNED_OUT',
  );
  await screenshot(page, 'expired');
});
