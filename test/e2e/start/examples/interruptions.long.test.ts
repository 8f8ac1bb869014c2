/** Apps like the examples, while servers are killed, tokens expire, and the browser suspends pages. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { z } from 'zod';
import { secretsDir } from '../../../../cli/src/supervisor/plan.ts';
import { signToken } from '../../../../cli/src/tokens/sign-token.ts';
import { readTokenKey } from '../../../../cli/src/tokens/token-keys.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Examples, messagesOf, startExamples, timeout, write } from './example-site.ts';

/** Lifetime of a token in a page: long enough to be used on a busy machine. */
const tokenSeconds = 8;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Examples['cluster'];
let line: Examples['line'];
let site: Examples['site'];
let browser: Examples['browser'];
let publish: Examples['publish'];
let open: Examples['open'];

before(async () => {
  ({ cluster, line, site, browser, publish, open } = await startExamples(resources));
});

test('a native app catches up, and resumes from its token although the node that returned it is gone', async () => {
  const schema = z.object({ items: z.array(z.object({ body: z.string() })), token: z.string(), more: z.boolean() });
  const bodies: string[] = [];
  let since = '';
  const sync = async (): Promise<void> => {
    const { body } = await request(`${cluster.gateway}/mobile/v1/sync?topics=native${since}`, {
      token: cluster.tokens.mobile,
    });
    const { items, token } = schema.parse(body);
    bodies.push(...items.map((item) => item.body));
    since = `&since=${token}`;
  };
  const sent: string[] = [];
  for (const { name } of cluster.nodes) {
    await publish('native', `before ${name}`);
    await sync();
    await cluster.killAndAwait(name);
    await publish('native', `after ${name}`);
    sent.push(`before ${name}`, `after ${name}`);
  }
  await until('everything has arrived', async () => {
    await sync();
    return bodies.length >= sent.length;
  });
  assert.deepEqual(bodies.sort(), sent.sort());
});

test('a page gets every message once while its token expires, servers restart, and the browser suspends it', async () => {
  await using context = await browser.newContext();
  const page = await open(context, 'other');
  const key = await readTokenKey(secretsDir(cluster.dataDir), 'EdDSA');
  const claims = { subject: 'ada', scopes: ['messages:read'] as const, issuer: 'grapevine', audience: 'grapevine' };
  let issued = 0;
  await page.exposeFunction('freshToken', () => {
    issued++;
    return signToken({ ...claims, ttlSeconds: tokenSeconds }, 'EdDSA', key, systemClock, systemRandom);
  });
  await page.evaluate(`(async () => {
    const { connect } = await import('grapevine/client');
    const messages = connect({ url: '${line.url}', token: freshToken }).subscribe('long');
    globalThis.received = [];
    globalThis.reading = (async () => { for await (const { body } of messages) received.push(body); })();
  })()`);
  const received = (): Promise<string[]> => page.evaluate('received');
  const sent: string[] = [];
  const send = async (): Promise<void> => {
    await publish('long', `${sent.length}`);
    sent.push(`${sent.length}`);
  };
  await until('the subscription has started', async () => {
    await publish('long', 'early');
    return (await received()).length > 0;
  });
  for (const next of [2, 3]) {
    await until('the token has expired', () => issued >= next, timeout);
    await send();
  }
  await cluster.killAndAwait('bff-web');
  await send();
  const devTools = await context.newCDPSession(page);
  await devTools.send('Page.setWebLifecycleState', { state: 'frozen' });
  await line.cut();
  await send();
  await line.restore();
  await devTools.send('Page.setWebLifecycleState', { state: 'active' });
  await send();
  // Messages of different nodes can arrive in another order.
  const numbers = async (): Promise<string[]> => (await received()).filter((body) => body !== 'early').sort();
  await until('everything has arrived', async () => (await numbers()).length >= sent.length, timeout);
  assert.deepEqual(await numbers(), sent);
});

test('a page comes back from the back/forward cache with the messages of the meantime', async () => {
  await using context = await browser.newContext();
  const page = await open(context, 'back');
  await write(page, 'early');
  await messagesOf(page).filter({ hasText: 'early' }).waitFor();
  const expected = ['web: early'];
  // A browser may also drop a page that it could keep, which happens here now and then. The page then loads again.
  for (let visit = 1; visit <= 5 && !(await page.evaluate('globalThis.isRestored === true')); visit++) {
    await page.evaluate('addEventListener("pageshow", ({ persisted }) => (globalThis.isRestored = persisted))');
    await page.goto(`${site}/page.js`);
    await publish('back', `meanwhile ${visit}`);
    expected.unshift(`mobile: meanwhile ${visit}`);
    // Not goBack(), which waits for a page that loads.
    await page.evaluate('history.back()').catch(() => undefined);
    await messagesOf(page)
      .filter({ hasText: `meanwhile ${visit}` })
      .waitFor();
    assert.deepEqual(await messagesOf(page).allTextContents(), expected);
  }
  assert.equal(await page.evaluate('globalThis.isRestored'), true);
});
