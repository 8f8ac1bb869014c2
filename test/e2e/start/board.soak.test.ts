/** The board example in a project of its own, with two browsers and a cluster of three nodes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { connect } from '@grapevine/client/connect.ts';
import type { Browser } from 'playwright-core';
import complete from '../../../package.json' with { type: 'json' };
import { root } from '../../../tools/runner/test-files.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { request } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { startBrowser } from '../operations/console/browser.ts';
import { HostMachine } from './package/host-project.ts';

/** For Next.js and a browser on a busy machine, in milliseconds. */
const timeout = 180_000;
const node = join(root, 'node_modules/.bin/node');
const next = 'node_modules/next/dist/bin/next';
const quiet = 'NEXT_TELEMETRY_DISABLED=1';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let machine: HostMachine;
let project: string;
let browser: Browser;
let cluster: Cluster;
let url: string;
let settings: string[];

before(async () => {
  const { path: directory } = resources.use(await temporaryFolder());
  machine = new HostMachine(join(directory, 'cache'));
  project = join(directory, 'board');
  await machine.run(root, 'npm', 'pack', '--pack-destination', directory);
  await cp(join(root, 'docs/examples/board'), project, { recursive: true });
  await machine.run(project, 'npm', 'ci', '--ignore-scripts', '--no-audit');
  await machine.run(project, 'npm', 'install', '--no-save', '--no-audit', `../grapevine-${complete.version}.tgz`);
  // Also checks the types.
  await machine.run(project, 'env', quiet, node, next, 'build');

  const port = await lastingPort();
  url = `http://127.0.0.1:${port}`;
  const dataDir = join(directory, 'data');
  const environment = { GRAPEVINE_GATEWAY__CORS: JSON.stringify({ origins: [url] }) };
  cluster = resources.adopt(await startCluster({ dataDir, environment }), stopCluster);
  const key = await readFile(join(dataDir, 'secrets/token-key.json'), 'utf8');
  settings = [quiet, `BOARD_GATEWAY=${cluster.gateway}`, `BOARD_KEY=${key}`];
  resources.use(start(...settings, node, next, 'start', '--hostname', '127.0.0.1', '--port', `${port}`));
  browser = resources.adopt(await startBrowser(), (one) => one.close());
});

/** Starts a program of the project, after its environment variables. `lines` has what it prints. */
function start(...command) {
  const child = machine.start(project, 'env', ...command);
  const ended = once(child, 'exit');
  const lines = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  return { lines, [Symbol.asyncDispose]: async () => void (child.kill() && (await ended)) };
}

/** Returns a browser of its own, in which `name` has signed in. `errors` has uncaught ones, and React's warnings. */
async function signIn(name, address = url) {
  await until('the application responds', async () => (await fetch(address)).ok, timeout);
  const page = await browser.newPage({ viewport: { width: 1_000, height: 920 } });
  page.setDefaultTimeout(timeout);
  const errors = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  page.on('console', (line) => {
    const isNetwork = /^(Failed to load resource|WebSocket connection)/.test(line.text());
    if (line.type() === 'error' && !isNetwork) errors.push(line.text());
  });
  await page.goto(address);
  await enter(page, name);
  return Object.assign(page, { errors });
}

async function enter(page, name) {
  await page.getByLabel('Your name').fill(name);
  // The page is live, and its buttons work, once it has subscribed.
  const isLive = page.waitForEvent('websocket', (socket) => socket.url().endsWith('/web/graphql'));
  await Promise.all([isLive, page.getByRole('button', { name: 'Sign in' }).click()]);
}

async function submitCard(page, title) {
  await page.getByLabel('New card').fill(title);
  await page.getByRole('button', { name: 'Add' }).click();
}

async function addCard(page, title) {
  await submitCard(page, title);
  await page.locator('li:not([aria-busy="true"])', { hasText: title }).waitFor();
}

const move = (page, title, column) =>
  page.locator('li', { hasText: title }).getByRole('button', { name: column }).click();

/** The columns that show a card, and `waiting` if a change of it is not stored yet. */
const placesOf = (page, title) =>
  page
    .locator('li', { hasText: title })
    .evaluateAll((cards) => cards.map((card) => (card.ariaBusy === 'true' ? 'waiting' : card.parentElement.ariaLabel)));

const showsIn = (page, title, place) =>
  until(`${title} is in ${place}`, async () => isDeepStrictEqual(await placesOf(page, title), [place]), timeout);

test('two users move the same card at once and add one offline, and both see each in one place', async () => {
  await using ada = await signIn('ada');
  await using bob = await signIn('bob');
  await addCard(ada, 'Book the band');
  await move(bob, 'Book the band', 'Doing');
  await showsIn(ada, 'Book the band', 'Doing');

  await addCard(bob, 'Print posters');
  for (const page of [ada, bob]) await showsIn(page, 'Print posters', 'To do');
  await Promise.all([move(ada, 'Print posters', 'Doing'), move(bob, 'Print posters', 'Done')]);
  const agree = async () => {
    const places = [...(await placesOf(ada, 'Print posters')), ...(await placesOf(bob, 'Print posters'))];
    return /^(Doing,Doing|Done,Done)$/.test(places.join());
  };
  await until('both show the same move', agree, timeout);

  await ada.context().setOffline(true);
  await move(ada, 'Book the band', 'Done');
  await submitCard(ada, 'Order chairs');
  await showsIn(ada, 'Order chairs', 'waiting');
  await ada.context().setOffline(false);
  for (const page of [ada, bob]) await showsIn(page, 'Book the band', 'Done');
  for (const page of [ada, bob]) await showsIn(page, 'Order chairs', 'To do');

  const html = await (await fetch(url, { headers: { cookie: 'user=cleo' } })).text();
  assert.match(html, /<ul aria-label="Done">.*<span>Book the band<\/span>/);
  assert.deepEqual([...ada.errors, ...bob.errors], []);
});

test('a move that arrives after the removal of its card does not bring it back', async () => {
  await using ada = await signIn('ada');
  await using bob = await signIn('bob');
  await addCard(ada, 'Rent a tent');
  const held = Promise.withResolvers();
  await bob.route('**/topics/cards/state', held.resolve, { times: 1 });
  await move(bob, 'Rent a tent', 'Done');
  const route = await held.promise;
  await move(ada, 'Rent a tent', 'Remove');
  await until('the card is gone', async () => (await placesOf(ada, 'Rent a tent')).length === 0, timeout);
  const decidedAgain = bob.waitForResponse(
    (response) => response.url().endsWith('/state') && response.status() === 201,
  );
  await Promise.all([decidedAgain, route.continue()]);
  assert.doesNotMatch(await (await fetch(url, { headers: { cookie: 'user=cleo' } })).text(), /Rent a tent/);
});

test('a card that a user has left in the outbox waits while another one uses the browser', async () => {
  await using page = await signIn('ada');
  await page.route('**/mobile/v1/outbox', (route) => route.abort());
  await submitCard(page, 'Hire the lights');
  await page.getByRole('status').filter({ hasText: 'Offline' }).waitFor();
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByLabel('Your name').waitFor();
  await page.unrouteAll();
  await enter(page, 'bob');
  // An outbox sends in order, so Ada's card would have gone before this.
  await addCard(page, 'Sell lemonade');
  assert.deepEqual(await placesOf(page, 'Hire the lights'), []);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await enter(page, 'ada');
  await showsIn(page, 'Hire the lights', 'To do');
});

test('two users contest 100 seats while the node that delivers their bookings is killed: each is sold once', async (t) => {
  const operator = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  t.after(() => operator.close());
  const bookings = operator.queue('bookings');
  await using ada = await signIn('ada');
  await using bob = await signIn('bob');
  const seatsOf = (page) => page.locator('.seats button');
  // Five seats at a time: without the order, a worker that runs ten jobs would run both bookings of a seat together.
  for (let first = 0; first < 100; first += 5) {
    for (const page of first % 10 === 0 ? [ada, bob] : [bob, ada]) {
      await seatsOf(page).evaluateAll((all, at) => all.slice(at, at + 5).map((one) => one.click()), first);
    }
  }
  await until('all bookings wait', async () => (await bookings.inspect()).depth === 200, timeout);

  await using worker = start(...settings, node, 'server/worker.ts');
  await until('some seats are sold', () => worker.lines.length >= 20, timeout);
  const group = () => request(`${cluster.gateway}/mobile/v1/queues/bookings`, { token: cluster.tokens.operator });
  await cluster.killAndAwait(
    await until('the group has an owner', async () => (await group()).body.owner ?? undefined),
  );

  const outcomesOf = (page) => seatsOf(page).locator('small').allTextContents();
  for (const page of [ada, bob]) {
    await until('all bookings have ended', async () => !(await outcomesOf(page)).includes('waiting'), timeout);
  }
  const [adas, bobs] = [await outcomesOf(ada), await outcomesOf(bob)];
  assert.deepEqual(
    adas.map((outcome, i) => [outcome, bobs[i]].sort().join()),
    Array(100).fill('too late,yours'),
  );
  const names = (await seatsOf(ada).allTextContents()).map((text) => text.split(' ')[0]);
  const told = names.map((seat, i) => `${seat} ${adas[i] === 'yours' ? 'ada' : 'bob'}`).sort();
  const sales = await operator.state('sales');
  assert.deepEqual([...sales.messages].map(([seat, { body }]) => `${seat} ${body.buyer}`).sort(), told);

  const payments = (verb) =>
    worker.lines.filter((line) => line.startsWith(verb)).map((line) => line.slice(verb.length));
  const refunds = payments('refunded ');
  const paid = payments('charged ').filter((payment) => !refunds.includes(payment));
  assert.deepEqual(paid.sort(), told);
  // Only the ten jobs that were running at the kill can have overlapped with the other booking of their seat.
  assert.ok(refunds.length <= 10, `${refunds.length} seats were paid twice at first`);
  t.diagnostic(`${refunds.length} refunds`);
  await ada.reload();
  await ada.screenshot({ path: join(root, 'test/output/board/board.png'), fullPage: true });
  assert.deepEqual([...ada.errors, ...bob.errors], []);
});

test('npm run dev starts everything, and the page works in the strict mode of React', async () => {
  const port = await lastingPort();
  await using _dev = start(quiet, `PORT=${port}`, node, 'server/dev.ts');
  await using page = await signIn('ada', `http://localhost:${port}`);
  await addCard(page, 'Tune the piano');
  await page.getByRole('button', { name: /^C4/ }).click();
  await page.getByRole('button', { name: 'C4 yours' }).waitFor();
  assert.deepEqual(page.errors, []);
});
