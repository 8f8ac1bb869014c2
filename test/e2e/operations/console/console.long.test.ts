/** The pages of the console in a real browser, on a healthy cluster. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { JobRejected, RetryLater } from '@grapevine/client/queues/job.ts';
import type { PublishResponse } from '@grapevine/shared/contracts/messages/publish.ts';
import { release } from '@grapevine/shared/process/release.ts';
import type { Browser } from 'playwright-core';
import { sampleSpace } from '../../../fixtures/sample-space.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';
import { startBrowser } from './browser.ts';
import { ConsolePage } from './console-page.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

const hostile = [
  '<img src=x onerror="window.harmed = true">',
  '</pre></script><script>window.harmed = true</script>',
  '{{constructor.constructor("window.harmed = true")()}}',
  'harmless \u202etxt.exe \u0000 \u200b end',
];

let browser: Browser;
let cluster: Cluster;
let screen: ConsolePage;
let published: PublishResponse;
/** A token that may only look. */
let lookOnly: string;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  browser = resources.adopt(await startBrowser(), (one) => one.close());
  cluster = resources.adopt(await startCluster({ dataDir }), stopCluster);
  lookOnly = await tokenOf(dataDir, 'support', { scope: 'cluster:read cluster:inspect messages:read' });
  const [node] = nodeApis(cluster);
  published = await node.publish({ messages: ['one', 'two'].map((body) => ({ topic: 'console', body })) });
  await untilRootsEqual(nodeApis(cluster));
  screen = await ConsolePage.open(browser, cluster);
});

test('a cluster whose nodes agree is green, with the time since when', async () => {
  await screen.untilVerdict('equal', 'All replicas agree');
  assert.doesNotMatch(screen.page.url(), /token/);
  await screen.page.locator('.matrix .state[data-tone="equal"]').nth(5).waitFor();
  await screen.page.locator('.connection[data-connection="live"]').waitFor();
  const { version, commit } = release();
  const services = screen.page.getByRole('table', { name: 'Gateways and BFFs' });
  for (const service of ['Gateway', 'BFF web', 'BFF mobile']) {
    const row = services.locator('tr', { hasText: service });
    await row
      .filter({ hasText: 'available' })
      .filter({ hasText: `${version} ${commit.slice(0, 7)}` })
      .waitFor();
  }
  await screen.picture('agree');
  await screen.page.emulateMedia({ colorScheme: 'dark' });
  await screen.picture('agree-dark');
  await screen.page.emulateMedia({ colorScheme: 'light' });
});

test('the overview shows what takes the space, when a disk is full, and what holds up pruning', async (t) => {
  const rows = screen.page.getByRole('table', { name: 'Disk space' }).locator('td[data-label="Messages"]');
  await rows
    .filter({ hasText: /^[\d.]+ kB$/ })
    .nth(2)
    .waitFor();
  // A real forecast takes ten minutes.
  const profile = await browser.newContext({ viewport: { width: 1_360, height: 900 } });
  t.after(() => profile.close());
  const nodes = [
    { name: 'node-1', ...sampleSpace, agreement: null },
    { name: 'node-2', disk: null, pruning: null, agreement: null },
  ];
  await profile.route('**/web/graphql', (route) =>
    route.request().postData()?.includes('query Space')
      ? route.fulfill({ json: { data: { cluster: { nodes } } } })
      : route.fallback(),
  );
  const other = await ConsolePage.openIn(profile, cluster);
  await other.page.locator('.problems').getByText('node-1 will fill its disk in 3 days').waitFor();
  await other.page.getByText('node-2 runs an earlier release, which holds up pruning at node-1').waitFor();
  await other.page.getByText('after 7 d, 5,000,000,000 pruned').waitFor();
  await other.pictures('disk-space');
});

test('an invalid token opens the sign-in form with the reason', async () => {
  const stranger = await ConsolePage.open(browser, cluster, 'nonsense');
  await stranger.page.locator('.problem').waitFor();
  await stranger.pictures('sign-in');
  await stranger.page.getByLabel('Operator’s token').fill(cluster.tokens.operator);
  await stranger.page.getByRole('button', { name: 'Show the cluster' }).click();
  await stranger.untilVerdict('equal', 'All replicas agree');
  await stranger.page.close();
});

test('a permanent error is shown once, without retries', async () => {
  const wrong = await ConsolePage.open(browser, cluster);
  await wrong.go('#/topics/a%20b');
  const refusal = wrong.page.locator('.problem', { hasText: 'Expected 1 to 200 characters' });
  await refusal.waitFor();
  await wrong.picture('refused');
  const stranger = await ConsolePage.open(browser, cluster, cluster.tokens.mobile);
  await stranger.page.locator('.connection[data-connection="refused"]', { hasText: 'cluster:read' }).waitFor();
  await stranger.page.getByRole('heading', { name: 'This token cannot show the cluster' }).waitFor();
  await stranger.picture('forbidden');
  await wrong.page.close();
  await stranger.page.close();
});

test('a test message is seen to arrive at every node, and what strangers write stays text', async () => {
  await screen.go('#/topics/console');
  await screen.page.getByRole('button', { name: 'Publish a test message…' }).click();
  await screen.page.getByText('Watched on 3 of 3 nodes').waitFor();
  for (const body of hostile) {
    await screen.page.getByLabel('Test message').fill(body);
    await screen.page.getByRole('button', { name: 'Publish' }).click();
    await screen.page
      .locator('.messages pre', { hasText: body.slice(0, 8) })
      .first()
      .waitFor();
  }
  await screen.page.locator('.arrivals [data-tone="waiting"]').first().waitFor({ state: 'detached' });
  assert.equal(await screen.page.locator('.arrivals li').count(), 3);
  assert.match((await screen.page.locator('.arrivals').textContent()) ?? '', /first/);
  await screen.page.locator('.messages pre', { hasText: '⟨U+202E⟩txt.exe ⟨U+0000⟩ ⟨U+200B⟩ end' }).waitFor();
  assert.equal(await screen.page.evaluate('window.harmed'), undefined);
  assert.equal(await screen.page.locator('.messages img, .messages script').count(), 0);
  await screen.pictures('topic');
});

test('a principal is revoked after a confirmation, and appears in the list', async () => {
  await screen.go('#/revocations');
  await screen.page.getByText('There are none.').waitFor();
  await connect({ url: cluster.gateway, token: cluster.tokens.operator }).revoke({ tokenId: 'lost-phone' });
  await screen.page.getByLabel('Principal', { exact: true }).fill('mallory');
  await screen.page.getByRole('button', { name: 'Revoke…' }).click();
  const dialog = screen.page.getByRole('dialog');
  await dialog.getByText('Revoke all credentials of mallory?').waitFor();
  await dialog.getByRole('button', { name: 'Revoke' }).click();
  await screen.page.locator('tr', { hasText: 'mallory' }).filter({ hasText: 'operator' }).waitFor();
  await screen.pictures('revocations');
});

test('a message comes with its proof, which the browser checks', async () => {
  const id = published.results[1]?.id ?? assert.fail();
  await screen.go(`#/messages/${id}`);
  await screen.page.locator('.outcome[data-tone="equal"]').waitFor();
  assert.match((await screen.page.locator('.outcome').textContent()) ?? '', /^Proven in this browser: it is entry 1 /);
  assert.ok((await screen.page.locator('.proof .given').count()) > 0);
  await screen.pictures('message');
  await screen.go('#/nodes/node-2');
  await screen.page.getByRole('heading', { name: /^node-2/ }).waitFor();
  await screen.page.locator('.rows tbody tr').first().waitFor();
  await screen.page.getByRole('img', { name: /^Memory.*Now: [\d.,]+ [MG]B/ }).waitFor();
  await screen.page.getByRole('img', { name: /^Free disk space.*Now: [\d.,]+ [MG]B/ }).waitFor();
  await screen.page.getByText('Corrupted records so far').waitFor();
  await screen.pictures('node');
});

test('a queue shows why each message waits, and operators pause it and redrive dead letters', async () => {
  const client = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  const headers = { size: 'small' };
  await client.queue('labels').define({ filter: { headers }, rateLimit: { jobs: 100, perMs: 60_000 }, maxDepth: 500 });
  for (const body of ['broken', 'wanted', 'unwanted', 'busy', 'slow', 'open'])
    await client.publish('labels', body, { headers });
  const stop = new AbortController();
  resources.defer(() => stop.abort());
  const started = Promise.withResolvers<void>();
  const finish = Promise.withResolvers<void>();
  resources.defer(finish.resolve);
  const work = client.queue('labels').work<string>(
    (job) => {
      if (job.body === 'broken') throw new JobRejected('no \u202eprinter');
      if (job.body.endsWith('wanted')) throw new JobRejected('no ink');
      if (job.body === 'busy') throw new RetryLater('no paper', 3_600_000);
      started.resolve();
      return finish.promise;
    },
    { signal: stop.signal },
  );
  await started.promise;
  await screen.go('#/queues');
  const row = screen.page.locator('tr', { hasText: 'labels' });
  await row.filter({ hasText: 'active' }).waitFor();
  await screen.pictures('queues');
  await row.getByRole('link', { name: 'labels' }).click();
  await screen.page.getByText('its worker').waitFor();
  await screen.page.getByText('the next worker').waitFor();
  await screen.page.getByRole('table', { name: 'Dead letters' }).getByText('no ⟨U+202E⟩printer').waitFor();
  await screen.page.getByText('header size = small').waitFor();
  await screen.page.getByText('100 in 1 min').waitFor();
  await screen.page.getByText('3 of 500').waitFor();
  await screen.page.locator('tr', { hasText: 'the next worker' }).getByText('open', { exact: true }).waitFor();
  await screen.pictures('queue');
  await screen.page.emulateMedia({ colorScheme: 'dark' });
  await screen.picture('queue-dark');
  await screen.page.emulateMedia({ colorScheme: 'light' });

  // With the keyboard: the dialog takes the focus, and gives it back.
  await screen.page.getByRole('button', { name: 'Pause…' }).press('Enter');
  const dialog = screen.page.getByRole('dialog');
  await dialog.getByText('Its jobs wait').waitFor();
  await screen.picture('queue-pause');
  await dialog.getByRole('button', { name: 'Pause' }).press('Enter');
  await screen.page.locator('button:focus', { hasText: 'Resume…' }).waitFor();
  await screen.page.getByText('the group to resume. The last attempt failed: no paper').waitFor();
  for (const [body, action, outcome] of [
    ['unwanted', 'Discard', 'Discarded'],
    ['wanted', 'Redrive', 'Redrove'],
  ]) {
    const letter = screen.page
      .getByRole('table', { name: 'Dead letters' })
      .locator('tr', { has: screen.page.getByText(body, { exact: true }) });
    await letter.getByRole('button', { name: action }).press('Enter');
    await dialog.getByRole('button', { name: action }).press('Enter');
    await screen.page.locator('.outcome:focus', { hasText: outcome }).waitFor();
    await letter.waitFor({ state: 'detached' });
  }
  await screen.page.getByRole('button', { name: 'Redrive all…' }).press('Enter');
  await dialog.getByRole('button', { name: 'Redrive all' }).press('Enter');
  await screen.page.locator('.outcome:focus', { hasText: 'Redrove 1 dead letter.' }).waitFor();
  await screen.page.getByText('No job has failed for good.').waitFor();
  await screen.picture('queue-paused');
  stop.abort();
  finish.resolve();
  await work;
  assert.deepEqual(screen.complaints, []);
});

test('topics and messages have pages and filters', async () => {
  const numbers = Array.from({ length: 51 }, (_, i) => i + 10);
  const [node] = nodeApis(cluster);
  await node.publish({ messages: numbers.map((n) => ({ topic: `rooms/${n}`, body: 'hello' })) });
  await node.publish({
    messages: numbers.map((n) => ({ topic: 'orders', body: `order ${n}`, headers: { last: String(n % 10) } })),
  });
  await untilRootsEqual(nodeApis(cluster));
  const { page } = screen;
  const untilRows = async (rows, first, count) => {
    await rows.first().filter({ hasText: first }).waitFor();
    assert.equal(await rows.count(), count);
  };
  await screen.go('#/topics');
  await page.getByLabel('Name starts with').fill('rooms/');
  await untilRows(page.locator('tbody tr'), 'rooms/10', 50);
  await page.getByRole('button', { name: 'Next topics' }).click();
  await untilRows(page.locator('tbody tr'), 'rooms/60', 1);
  await screen.pictures('topics');

  await screen.go('#/topics/orders');
  await page.getByRole('button', { name: 'Pause and browse' }).click();
  await page.locator('button:enabled', { hasText: 'Older messages' }).click();
  await untilRows(page.locator('.messages li'), 'order 10', 1);
  await page.getByLabel('Header').fill('last=3');
  await page.getByRole('button', { name: 'Filter' }).click();
  await untilRows(page.locator('.messages li'), 'order 53', 5);
  await screen.picture('topic-filtered');
});

test('a token that may only look opens every page without errors and actions, and operators act on single jobs', async () => {
  const operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) =>
    one.close(),
  );
  const add = async (topic, body) => (await operator.publish(topic, body, { headers: { 'keep-result': 'true' } })).id;
  const [done, dead, running] = [
    await add('reports', 'May'),
    await add('reports', 'Smarch'),
    await add('reports', 'June'),
  ];
  await operator.queue('mails').define({});
  const waiting = await add('mails', 'Dear Ada');
  const [stop, started, finish] = [new AbortController(), Promise.withResolvers(), Promise.withResolvers()];
  const work = operator.queue('reports').work(
    async (job) => {
      if (job.body === 'Smarch') throw new JobRejected('no such month');
      if (job.body === 'May') return { pages: 12 };
      await job.progress({ page: 7 });
      started.resolve();
      return finish.promise;
    },
    { signal: stop.signal },
  );
  resources.defer(async () => {
    stop.abort();
    finish.resolve();
    await work;
  });
  await started.promise;
  const schema = await request(`${cluster.gateway}/web/graphql`, {
    token: cluster.tokens.operator,
    json: {
      query:
        'mutation { setMessageSchema(pattern: "invoices/*", schema: { required: ["total"] }, acks: 3) { version } }',
    },
  });
  assert.equal(schema.body.errors, undefined);
  await operator.revoke({ subject: 'eve' });
  await untilRootsEqual(nodeApis(cluster));
  // The subscriber that the overview shows.
  await screen.go('#/topics/reports');

  const viewer = await ConsolePage.open(browser, cluster, lookOnly);
  const { page } = viewer;
  const row = (name, ...texts) =>
    texts.reduce((rows, hasText) => rows.filter({ hasText }), page.locator('tr', { hasText: name }));
  const cell = (name, label, hasText) => row(name).locator(`[data-label="${label}"]`, { hasText });
  const pages = [
    [
      '#/',
      'overview',
      page.getByText('the queue mails has a job and no worker'),
      page.getByText('the queue reports has a dead letter'),
      row('mails', 'no worker'),
      cell('reports', 'Dead letters', /^1$/),
      cell('BFF web', 'Subscribers', /^[1-9]/),
      cell('BFF web', 'Connections', /^[1-9]/),
    ],
    ['#/nodes/node-1', undefined, page.getByText('Compare with node-2')],
    [
      '#/gateway',
      'gateway',
      cell('mobile', 'Reason', /passes its health checks/),
      row('console', '/console/**', 'web'),
    ],
    ['#/topics', undefined, row('reports')],
    ['#/topics/reports', undefined, page.getByText('Smarch')],
    [`#/messages/${done}`, undefined, page.getByText('Proven in this browser'), page.getByText('May', { exact: true })],
    ['#/queues', undefined, row('reports', 'active'), cell('reports', 'In flight', /^1$/)],
    [
      '#/queues/reports',
      undefined,
      row('June', 'its worker'),
      row('Smarch', 'no such month'),
      cell('operator', 'Last seen', /now|ago/),
    ],
    [`#/jobs/mails/${waiting}`, undefined, page.getByText('the next worker'), page.getByText('Dear Ada')],
    [`#/jobs/reports/${running}`, 'job-running', page.getByText('{ "page": 7 }')],
    [`#/jobs/reports/${done}`, undefined, page.getByText('{ "pages": 12 }')],
    [`#/jobs/reports/${dead}`, undefined, page.getByText('waits for an operator')],
    ['#/schemas', 'schemas', page.getByText('"total"')],
    ['#/limits', undefined, page.getByText('Nobody has reached a limit')],
    ['#/revocations', undefined, row('eve')],
    ['#/compare/node-1/node-2', 'compare', page.locator('.rows tbody tr')],
  ];
  for (const [hash, picture, ...contents] of pages) {
    await viewer.go(hash);
    for (const content of contents) await content.first().waitFor();
    assert.deepEqual(await page.locator('.problem').allTextContents(), [], hash);
    const buttons = await page.locator('main button:not(.hash)').allTextContents();
    assert.deepEqual(
      buttons.filter((text) => /…|Publish/.test(text)),
      [],
      hash,
    );
    if (picture !== undefined) await viewer.pictures(picture);
  }
  assert.deepEqual(viewer.complaints, []);
  await page.close();

  for (const [hash, action, outcome] of [
    [`#/jobs/mails/${waiting}`, 'Cancel job', 'The job is cancelled.'],
    [`#/jobs/reports/${dead}`, 'Discard', 'was redriven or discarded'],
  ]) {
    await screen.go(hash);
    await screen.page.getByRole('button', { name: action }).waitFor();
    await screen.pictures(action === 'Discard' ? 'job-dead' : 'job-waiting');
    await screen.page.getByRole('button', { name: action }).click();
    await screen.page.getByRole('dialog').getByRole('button', { name: action }).click();
    await screen.page.getByText(outcome).waitFor();
  }
  assert.deepEqual(screen.complaints, []);
});
