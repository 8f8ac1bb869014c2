/**
 * The console in a real browser, as an operator uses it: with long names, busy topics, narrow tokens, the back button
 * and a bad connection.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { JobRejected } from '@grapevine/client/queues/job.ts';
import { createProxyMiddleware } from 'http-proxy-middleware';
import type { Browser } from 'playwright-core';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { nodeApis } from '../../node-api.ts';
import { startBrowser } from './browser.ts';
import { ConsolePage } from './console-page.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

let browser: Browser;
let cluster: Cluster;
let operator: ReturnType<typeof connect>;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  browser = resources.adopt(await startBrowser(), (one) => one.close());
  cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
  operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) => one.close());
});

async function open(t, token) {
  const screen = await ConsolePage.open(browser, cluster, token);
  t.after(() => screen.page.context().close());
  return screen;
}

/** Starts a worker that rejects every job, until the test ends. */
async function startRejecting(t, group, principal, reason) {
  const token = await tokenOf(cluster.dataDir, principal, { scope: 'queues:work messages:read' });
  const client = connect({ url: cluster.gateway, token });
  const stop = new AbortController();
  const work = client.queue(group).work(() => Promise.reject(new JobRejected(reason)), { signal: stop.signal });
  t.after(async () => {
    stop.abort();
    await work;
    client.close();
  });
}

const untilDead = (group, count) =>
  until('dead letters', async () => (await operator.queue(group).inspect()).deadLetters === count);

const graphql = async (token, query) =>
  (await request(`${cluster.gateway}/web/graphql`, { token, json: { query } })).body;

test('the longest names and texts fit every page', async (t) => {
  const [name, principal, text] = ['n'.repeat(190), 'p'.repeat(120), 'W'.repeat(250)];
  const add = (topic) => operator.publish(topic, text.repeat(10), { key: text, headers: { ['h'.repeat(60)]: text } });
  await operator.queue(name).define({ topics: [name] });
  const { id } = await add(name);
  await startRejecting(t, name, principal, text.repeat(4));
  await untilDead(name, 1);
  await operator.queue(name).define({ paused: true });
  await add(name);
  await operator.revoke({ subject: text });
  const schema = `mutation { setMessageSchema(pattern: "${name}/*", schema: { title: "${text}" }, acks: 3) { version } }`;
  assert.equal((await graphql(cluster.tokens.operator, schema)).errors, undefined);
  const screen = await open(t);
  for (const [hash, picture, content] of [
    ['#/', 'overview', name],
    ['#/topics', 'topics', name],
    [`#/topics/${name}`, 'topic', `key ${text}`],
    [`#/messages/${id}`, 'message', 'Proven in this browser'],
    [`#/queues/${name}`, 'queue', 'Redrive all…'],
    [`#/jobs/${name}/${id}`, 'job', 'waits for an operator'],
    ['#/schemas', 'schemas', text],
    ['#/revocations', 'revocations', text],
  ]) {
    await screen.go(hash);
    await screen.page.getByText(content).first().waitFor();
    await screen.pictures(`long-names-${picture}`);
  }
  assert.deepEqual(screen.complaints, []);
});

test('a queue names its workers, and a redrive of all letters ends although they fail again', async (t) => {
  await startRejecting(t, 'labels', 'printer-7', 'no ink');
  await operator.publish('labels', 'first');
  await untilDead('labels', 1);
  const screen = await open(t);
  const { page } = screen;
  await screen.go('#/queues/labels');
  await page.getByRole('table', { name: 'Workers' }).locator('tr', { hasText: 'printer-7' }).waitFor();
  // The job has failed again by the time of each response.
  await page.route('**/web/graphql', async (route) => {
    if (!route.request().postData().includes('redriveDeadLetters')) return route.continue();
    const json = await (await route.fetch()).json();
    await untilDead('labels', 1);
    return route.fulfill({ json });
  });
  await page.getByRole('button', { name: 'Redrive all…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Redrive all' }).click();
  await page.getByText('Redrove 1 dead letter.').waitFor();
  assert.deepEqual(screen.complaints, []);
});

test('the console follows a link that is opened before its first page is painted', async (t) => {
  const profile = await browser.newContext();
  t.after(() => profile.close());
  await profile.addInitScript(`new MutationObserver((_, observer) => {
    if (document.querySelector('main') === null) return;
    observer.disconnect();
    location.hash = '#/revocations';
    dispatchEvent(new HashChangeEvent('hashchange'));
  }).observe(document, { childList: true, subtree: true })`);
  const { page } = await ConsolePage.openIn(profile, cluster);
  await page.locator('nav [aria-current="page"]', { hasText: 'Revocations' }).waitFor();
});

test('a page explains the response of a proxy, and that of an older server', async (t) => {
  const screen = await open(t);
  const { page } = screen;
  await page.route('**/web/graphql', (route) => {
    const { query } = route.request().postDataJSON();
    if (query.includes('messageSchemas')) return route.fulfill({ contentType: 'text/html', body: '<h1>Welcome</h1>' });
    // A field that this server lacks stands for one that an older server lacks.
    return route.continue({ postData: { query: query.replace('refusals', 'laterField') } });
  });
  await screen.go('#/schemas');
  await page.getByText('The gateway responded with status 200 and an unknown format.').waitFor();
  await screen.go('#/limits');
  await page.getByText('bff-web runs another release than this page.').waitFor();
});

test('the charts of a queue stay while its state cannot be read', async (t) => {
  await operator.queue('charted').define({});
  const screen = await open(t);
  const backlog = (now) => screen.page.getByRole('img', { name: `Backlog, last 15 minutes. Now: unsettled ${now}` });
  await screen.go('#/queues/charted');
  await backlog('0').waitFor();
  await screen.page.route('**/web/graphql', (route) => route.abort());
  await backlog('unknown').waitFor();
  assert.equal(await backlog('0').count(), 0);
});

test('an open dialog keeps its action when a colleague has done the same, and stays while it runs', async (t) => {
  const queue = operator.queue('bookings');
  await queue.define({ orderAcrossAuthors: true });
  const screen = await open(t);
  const { page } = screen;
  await screen.go('#/queues/bookings');
  await page.getByText('by key across authors, one at a time').waitFor();
  await page.getByRole('button', { name: 'Pause…' }).click();
  await queue.define({ paused: true });
  await page.locator('button', { hasText: 'Resume…' }).waitFor();
  await screen.picture('queue-paused-meanwhile');
  const sent = Promise.withResolvers();
  await page.route('**/web/graphql', async (route) => {
    if (route.request().postData().includes('defineQueueGroup')) await sent.promise;
    return route.continue();
  });
  const dialog = page.getByRole('dialog');
  await dialog.getByRole('button', { name: 'Pause', exact: true }).click();
  await dialog.getByRole('button', { name: 'Cancel', disabled: true }).waitFor();
  for (let i = 0; i < 3; i++) await page.keyboard.press('Escape');
  assert.equal(await dialog.isVisible(), true);
  sent.resolve();
  await dialog.waitFor({ state: 'detached' });
  assert.equal((await queue.inspect()).paused, true);
});

test('a redrive of all letters can be stopped, and says how far it got', async (t) => {
  await operator.queue('parcels').define({});
  const headers = { 'grapevine-dead-group': 'parcels', 'grapevine-dead-topic': 'parcels' };
  await Promise.all(Array.from({ length: 250 }, (_, i) => operator.publish('parcels.dead', `${i}`, { headers })));
  await untilDead('parcels', 250);
  const screen = await open(t);
  const { page } = screen;
  await screen.go('#/queues/parcels');
  const [started, stopped] = [Promise.withResolvers(), Promise.withResolvers()];
  let requests = 0;
  await page.route('**/web/graphql', async (route) => {
    if (!route.request().postData().includes('redriveDeadLetters')) return route.continue();
    requests++;
    started.resolve();
    await stopped.promise;
    return route.continue();
  });
  await page.getByRole('button', { name: 'Redrive all…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Redrive all' }).click();
  await started.promise;
  await screen.picture('queue-redriving');
  await page.getByRole('dialog').getByRole('button', { name: 'Stop' }).click();
  stopped.resolve();
  const [redriven] = /\d+/.exec(await page.getByText('Stopped. Redrove').innerText());
  await untilDead('parcels', 250 - redriven);
  assert.equal(requests, 1);
  assert.deepEqual(screen.complaints, []);
});

test('a token for one topic sees its queue, and no body from another topic', async (t) => {
  await startRejecting(t, 'salaries', 'payroll', 'secret reason');
  const { id } = await operator.publish('salaries', 'secret body');
  await untilDead('salaries', 1);
  await operator.queue('both').define({ topics: ['news', 'salaries'] });
  await operator.queue('news').define({});
  await operator.publish('news', 'public body');
  const scope = 'cluster:read cluster:inspect messages:read:news';
  const token = await tokenOf(cluster.dataDir, 'support', { scope });
  const screen = await open(t, token);
  const { page } = screen;
  const responses = [];
  await page.route('**/web/graphql', async (route) => {
    const response = await route.fetch();
    responses.push(await response.text());
    await route.fulfill({ response });
  });
  await screen.go('#/queues/news');
  await page.getByText('public body').waitFor();
  await page.getByText('This needs the scope messages:read:news.dead.').waitFor();
  assert.deepEqual(await page.locator('.problem').allTextContents(), []);
  await screen.picture('narrow-token');
  for (const hash of ['#/topics', '#/queues']) {
    await screen.go(hash);
    await page.locator(`tbody a[href="${hash}/news"]`).waitFor();
    assert.deepEqual(await page.locator('tbody th').allTextContents(), ['news']);
  }
  for (const [hash, refusal] of [
    ['#/topics/salaries', 'needs the scope messages:read:salaries.'],
    ['#/queues/salaries', 'may not read all topics of the group salaries'],
    ['#/queues/both', 'may not read all topics of the group both'],
    [`#/jobs/salaries/${id}`, 'NOT_FOUND'],
    [`#/messages/${id}`, 'no message with this id in the topics that you may read'],
  ]) {
    await screen.go(hash);
    await page.getByText(refusal).waitFor();
  }
  await page.unrouteAll({ behavior: 'wait' });
  assert.match(responses.join(), /public body/);
  // What the pages do not ask for.
  for (const field of [
    'deadLetters(group: "salaries") { nodes { body reason } }',
    'messages(topic: "salaries.dead") { edges { node { body } } }',
    `job(group: "news", id: "${id}") { reason }`,
  ]) {
    const { data, errors } = await graphql(token, `{ ${field} }`);
    assert.match(errors?.[0].extensions.code ?? 'none', /^(FORBIDDEN|NOT_FOUND|none)$/);
    responses.push(JSON.stringify([data, errors]));
  }
  assert.doesNotMatch(responses.join(), /secret/);
});

test('the back button restores the filter and the page of a list', async (t) => {
  const orders = Array.from({ length: 51 }, (_, i) => ({ topic: 'orders', body: `order ${i}`, headers: { a: 'b' } }));
  await nodeApis(cluster)[0].publish({ messages: orders });
  const screen = await open(t);
  const { page } = screen;
  await screen.go('#/topics/orders');
  await page.getByLabel('Header').fill('a=b');
  await page.getByLabel('From').fill('2020-01-02T03:04');
  await page.getByRole('button', { name: 'Filter' }).click();
  await page.locator('button:enabled', { hasText: 'Older messages' }).click();
  const oldest = page.locator('.messages li', { hasText: 'order 0' });
  await oldest.waitFor();
  assert.equal(await page.locator('section:focus .messages').count(), 1);
  await oldest.getByRole('link').click();
  await page.getByRole('heading', { name: 'Inclusion proof' }).waitFor();
  await page.goBack();
  await oldest.waitFor();
  assert.equal(await page.getByLabel('Header').inputValue(), 'a=b');
  assert.equal(await page.getByLabel('From').inputValue(), '2020-01-02T03:04');
  assert.equal(await page.title(), 'orders · Grapevine console');
});

test('after a lost connection, a topic has the messages of that time, and a page that failed loads', async (t) => {
  const screen = await open(t);
  const { page } = screen;
  const sockets = [];
  let isCut = false;
  await page.routeWebSocket('**/web/graphql', (socket) => {
    if (isCut) return socket.close();
    sockets.push(socket);
    socket.connectToServer();
  });
  await screen.go('#/topics/weather');
  // Only sockets of new documents are intercepted.
  await page.reload();
  await page.getByText('There are no messages yet.').waitFor();
  await operator.publish('weather', 'sun');
  await page.getByText('sun', { exact: true }).waitFor();
  isCut = true;
  for (const socket of sockets) await socket.close();
  await page.locator('.connection[data-connection="lost"]').waitFor();
  await operator.publish('weather', 'rain');
  await screen.pictures('connection-lost');
  isCut = false;
  await page.getByText('rain', { exact: true }).waitFor();
  assert.deepEqual(await page.locator('.messages pre').allTextContents(), ['rain', 'sun']);

  await page.context().setOffline(true);
  await page.getByRole('link', { name: 'Schemas' }).click();
  await page.locator('.problem', { hasText: 'The gateway cannot be reached.' }).waitFor();
  await page.context().setOffline(false);
  await page.getByText('grapevine schema set').waitFor();
});

test('the arrivals of a test message stay while the topic gets many others', async (t) => {
  const screen = await open(t);
  const { page } = screen;
  await screen.go('#/topics/busy');
  await page.getByRole('button', { name: 'Publish a test message…' }).click();
  await page.getByText('Watched on 1 of 1 node').waitFor();
  await page.getByLabel('Test message').fill('probe');
  await page.getByRole('button', { name: 'Publish' }).click();
  await page.locator('.arrivals [data-tone="equal"]').waitFor();
  for (const body of ['1st', '2nd', '3rd', '4th', 'last'])
    await nodeApis(cluster)[0].publish({ messages: Array(100).fill({ topic: 'busy', body }) });
  await page.getByText('last', { exact: true }).nth(49).waitFor();
  assert.equal(await page.locator('.arrivals [data-tone="equal"]').count(), 1);
});

test('a link with a token signs in a console that is open, and a chart shows the values at the pointer', async (t) => {
  const screen = await open(t, 'nonsense');
  const { page } = screen;
  await page.locator('.problem').waitFor();
  await screen.go(`#token=${await tokenOf(cluster.dataDir, 'monitor', { scope: 'cluster:read cluster:inspect' })}`);
  await page.getByText('The only node has').waitFor();
  assert.doesNotMatch(page.url(), /token/);
  // It would move the chart from under the pointer.
  await page.getByText('There are no groups yet').waitFor();
  const chart = page.locator('.chart', { hasText: 'Messages per second' });
  await chart.getByRole('img', { name: /Now: \d/ }).hover();
  await chart.getByText(/^at \d\d:\d\d:\d\d$/).waitFor();
  await screen.picture('single-node');
});

/** Takes pictures on both screens, and a dark one. */
async function allPictures(screen, name) {
  await screen.pictures(name);
  await screen.page.emulateMedia({ colorScheme: 'dark' });
  await screen.picture(`${name}-dark`);
  await screen.page.emulateMedia({ colorScheme: 'light' });
}

test('a failing queue shows its share, reasons, stacks and finished jobs, and is cleaned as it was shown', async (t) => {
  const queue = operator.queue('invoices');
  await queue.define({ maxAttempts: 1, keepResults: true });
  // The page is open before the jobs fail, because attempts count for only a minute.
  const screen = await open(t);
  const { page } = screen;
  await screen.go('#/queues');
  await page.getByRole('link', { name: 'invoices' }).waitFor();
  const stop = new AbortController();
  const work = queue.work(
    function bill({ body }) {
      if (body.order !== undefined) throw new JobRejected(`there is no order ${body.order}`);
      return { sentTo: body.customer.address };
    },
    { signal: stop.signal, onError: () => {} },
  );
  t.after(() => stop.abort());
  for (const body of [{ order: 17 }, { order: 4711 }, { order: 5 }, { n: 1 }, { n: 2 }, { n: 3 }, { n: 4 }]) {
    await operator.publish('invoices', body);
  }
  await (await queue.add({ customer: { address: 'Ada' } })).result();
  await untilDead('invoices', 7);
  await page.locator('tr', { hasText: 'invoices' }).filter({ hasText: 'failing' }).getByText('87.5 %').waitFor();
  await screen.pictures('queues-failing');
  await screen.go('#/queues/invoices');
  const reason = (hasText) => page.getByRole('table', { name: 'Reasons' }).locator('tr', { hasText });
  await reason('there is no order #').getByText('3', { exact: true }).waitFor();
  await page.getByRole('table', { name: 'Finished jobs' }).getByText('{"sentTo":"Ada"}').waitFor();
  for (const hasText of ['{"n":1}', '{"n":2}']) await page.locator('tr', { hasText }).getByRole('checkbox').check();
  await allPictures(screen, 'queue-failing');

  const dialog = page.getByRole('dialog');
  await page.getByRole('button', { name: 'Discard selected…' }).click();
  await dialog.getByRole('button', { name: 'Discard selected' }).click();
  await page.getByText('Discarded 2 dead letters.').waitFor();
  await page.getByText('5 dead letters counted').waitFor();
  await reason('there is no order #').getByRole('button', { name: 'Discard' }).click();
  await dialog.getByText('Discard 3 dead letters?').waitFor();
  await operator.publish('invoices', { order: 99 });
  await untilDead('invoices', 6);
  await screen.picture('queue-discard-reason');
  await dialog.getByRole('button', { name: 'Discard these' }).click();
  await page.getByText('Discarded 3 dead letters.').waitFor();
  const left = (await queue.deadLetters()).deadLetters.map(({ text }) => text);
  assert.deepEqual(left, ['{"n":3}', '{"n":4}', '{"order":99}']);

  await reason('Cannot read properties').getByRole('link').click();
  await page.locator('.attempt pre', { hasText: /^TypeError: .*\n +at bill / }).waitFor();
  await allPictures(screen, 'job-stack');
  stop.abort();
  await work;
  assert.deepEqual(screen.complaints, []);
});

test('below the path of a proxy, a topic publishes JSON with key and headers, and shows its state', async (t) => {
  const outside = [];
  const forward = createProxyMiddleware({ target: cluster.gateway, pathRewrite: { '^/gv': '' } });
  const isInside = ({ url }) => url.startsWith('/gv/') || !outside.push(url);
  const proxy = createServer((request, response) => (isInside(request) ? forward(request, response) : response.end()));
  proxy.on('upgrade', (request, socket, head) => {
    t.after(() => socket.destroy());
    if (isInside(request)) forward.upgrade(request, socket, head);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(() => proxy.close().closeAllConnections());
  const gateway = `http://127.0.0.1:${proxy.address().port}/gv`;
  const screen = await ConsolePage.open(browser, { gateway }, cluster.tokens.operator);
  const { page } = screen;
  t.after(() => page.context().close());
  await page.locator('.connection[data-connection="live"]').waitFor();
  await operator.publish('seats', 'free', { key: 'A1' });
  await operator.publish('seats', 'without a key');
  await screen.go('#/topics/seats');
  await page.getByRole('button', { name: 'Publish a test message…' }).click();
  await page.getByLabel('Test message').fill('{"for": "ada"}');
  await page.locator('.publish').getByLabel('Key').fill('A1');
  await page.getByLabel('Headers').fill('source=console');
  await page.getByRole('button', { name: 'Publish', exact: true }).click();
  await page.locator('.messages pre', { hasText: 'ada' }).waitFor();
  const { body, key, headers } = (await operator.messages('seats')).messages.at(-1);
  assert.deepEqual({ body, key, headers }, { body: { for: 'ada' }, key: 'A1', headers: { source: 'console' } });

  await page.getByRole('button', { name: 'Show current state' }).click();
  await page.getByText('The newest message of each key').waitFor();
  await page.locator('.messages pre').first().waitFor();
  assert.deepEqual(await page.locator('.messages pre').allTextContents(), ['{"for": "ada"}']);
  await allPictures(screen, 'topic-state');
  assert.deepEqual([outside, screen.complaints], [[], []]);
});
