/** Two teams use one cluster from web pages, each with its own token. Neither can tell that the other exists. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { root } from '../../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { startBrowser } from '../../operations/console/browser.ts';
import { observe, type Subject } from './observe.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let browser: Browser;
let cluster: Cluster;
let dataDir: string;

/**
 * A cache computes the age of a response from its `Date`, which has whole seconds, so a response that arrives just
 * after the turn of a second is one second old. With a clock that is behind those dates, only the time since the
 * request counts (RFC 9111 section 4.2.3).
 */
const setClockBack = 'const trueNow = Date.now; Date.now = () => trueNow() - 3_000;';
const environment = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(setClockBack)}` };

interface Team {
  readonly name: string;
  readonly page: Page;
  readonly token: string;
  readonly subject: Subject;
}
let teams: readonly [Team, Team];

/**
 * Opens a page on the gateway's host. Apps there can load the client library, one module per file. Browsers let only
 * pages that a local server has sent connect to one, so the page is the console, which does nothing without a token.
 */
async function openApp(name: string): Promise<Team> {
  const scopes = ['read', 'write', 'erase'].map((right) => `messages:${right}:${name}/*`).join(' ');
  const { stdout, stderr } = await grapevine(
    'token',
    '--subject',
    `${name}-app`,
    '--scope',
    scopes,
    '--data-dir',
    dataDir,
  );
  const token = stdout.trim();
  assert.notEqual(token, '', stderr);
  // Nothing is shared with the pages of other contexts.
  const page = await (await browser.newContext()).newPage();
  await page.route('**/client/src/**/*.ts', async (route) => {
    const source = await readFile(join(root, new URL(route.request().url()).pathname), 'utf8');
    await route.fulfill({ contentType: 'text/javascript', body: stripTypeScriptTypes(source) });
  });
  await page.goto(`${cluster.gateway}/console/`);
  const topic = `${name}/plans`;
  const id = await page.evaluate(publish, { token, topic, body: `of ${name}` });
  return { name, page, token, subject: { topic, id } };
}

interface Draft {
  readonly token: string;
  readonly topic: string;
  readonly body: string;
}

async function publish({ token, topic, body }: Draft): Promise<string> {
  const { connect } = await import('/client/src/connect.ts' as string);
  const { id } = await connect({ url: location.origin, token }).publish(topic, body);
  return id;
}

before(async () => {
  dataDir = resources.use(await temporaryFolder()).path;
  cluster = resources.adopt(await startCluster({ dataDir, single: true, environment }), stopCluster);
  browser = resources.adopt(await startBrowser(), (one) => one.close());
  teams = [await openApp('team-a'), await openApp('team-b')];
});

/**
 * Fails if the responses to `team` about the subject of `other` differ from those about something that does not exist.
 */
async function checkInvisible(team: Team, other: Team): Promise<void> {
  // The caches have the responses to the owner.
  for (let i = 0; i < 2; i++) {
    await other.page.evaluate(observe, { token: other.token, ...other.subject, readOnly: true });
  }
  const { topic, id } = other.subject;
  const imaginary = { topic: topic.replace('team', 'meat'), id: [...id].reverse().join('') };
  const real = await team.page.evaluate(observe, { token: team.token, ...other.subject });
  assert.deepEqual(real, await team.page.evaluate(observe, { token: team.token, ...imaginary }));
  assert.deepEqual(new Set(real.map(([, status]) => status)), new Set([200, 404, 403]), 'the requests were valid');
}

test('a message of the other team looks like one that does not exist, in every response and its headers', async () => {
  const [a, b] = teams;
  await checkInvisible(a, b);
  await checkInvisible(b, a);
});

test('each team lists, counts and receives only what it published itself', async () => {
  const [a, b] = teams;
  await a.page.evaluate(follow, { token: a.token, topic: a.subject.topic, others: b.subject.topic });
  await b.page.evaluate(follow, { token: b.token, topic: b.subject.topic, others: a.subject.topic });
  for (const body of ['first', 'last']) {
    for (const { page, token, subject } of teams) await page.evaluate(publish, { token, topic: subject.topic, body });
  }
  for (const { page, token, subject } of teams) {
    await page.waitForFunction(() => (globalThis as unknown as Received).own.includes('last'));
    const received = await page.evaluate(() => (globalThis as unknown as Received).others);
    assert.deepEqual(received, []);
    assert.deepEqual(await page.evaluate(topicsOf, token), [{ name: subject.topic, count: 4 }]);
  }
});

test('an erased message of the other team looks like one that never existed', async () => {
  const [a, b] = teams;
  const erased = await a.page.evaluate(
    async ({ token, id }) => {
      const headers = { authorization: `Bearer ${token}` };
      return (await fetch(`/mobile/v1/messages/${id}`, { method: 'DELETE', headers })).status;
    },
    { token: a.token, id: a.subject.id },
  );
  assert.equal(erased, 204);
  await checkInvisible(b, a);
});

/** Bodies that a page has received, in its global variables. */
interface Received {
  own: unknown[];
  others: unknown[];
}

/**
 * Follows the topic of the team and that of the others. Resolves once both subscriptions include what is published from
 * then on.
 */
async function follow({ token, topic, others }: Omit<Draft, 'body'> & { readonly others: string }): Promise<void> {
  const { connect }: typeof import('@grapevine/client/connect.ts') = await import('/client/src/connect.ts' as string);
  const grapevine = connect({ url: location.origin, token });
  const received: Received = Object.assign(globalThis, { own: [], others: [] });
  const collect = async (name: keyof Received, followed: string): Promise<void> => {
    for await (const { body } of grapevine.subscribe(followed)) received[name].push(body);
  };
  void collect('own', topic);
  void collect('others', others);
  await grapevine.publish(topic, 'following');
}

async function topicsOf(token: string): Promise<unknown[]> {
  const response = await fetch('/web/graphql', {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: '{"query":"{ topics(first: 100) { edges { node { name count } } } }"}',
  });
  const { data } = await response.json();
  return data.topics.edges.map(({ node }: { readonly node: object }) => node);
}
