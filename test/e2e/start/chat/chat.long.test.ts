/** The chat example and `grapevine/react`, as two users see them in Chromium. Saves screenshots in test/output/chat. */

import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { root } from '../../../../tools/runner/test-files.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { until } from '../../../fixtures/until.ts';
import { startBrowser } from '../../operations/console/browser.ts';
import { ChatUser } from './chat-user.ts';

const resources = new AsyncDisposableStack();
let app: ChildProcess;
let url: string;
let output = '';
let designer: ChatUser;
let moderator: ChatUser;

before(async () => {
  // The two steps of `npm run chat`.
  await promisify(execFile)(process.execPath, [join(root, 'bin/setup.js'), '--package']);
  const port = await freeBasePort(1);
  url = `http://localhost:${port}`;
  const env = { ...process.env, PORT: `${port}`, NODE_TEST_CONTEXT: undefined };
  const main = join(root, 'docs/examples/chat/server/main.ts');
  app = spawn(process.execPath, [main], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  resources.defer(() => void app.kill());
  app.stdout.on('data', (text) => {
    output += text;
  });
  await until('the application has started', () => output.includes(url) || app.exitCode !== null, 180_000);
  assert.ok(output.includes(url), 'the application prints its address');
  const browser = resources.adopt(await startBrowser(), (one) => one.close());
  designer = await ChatUser.open(browser, url, { width: 390, height: 720 });
  moderator = await ChatUser.open(browser, url, { width: 960, height: 600 });
});
after(() => resources.disposeAsync());

test('users sign in, and see each other online', async () => {
  await designer.shows('An example application');
  await designer.picture('welcome-narrow');
  await moderator.shows('An example application');
  await moderator.picture('welcome-wide');
  await designer.signIn('designer');
  await moderator.signIn('moderator');
  await designer.online('Moderator').waitFor();
  await moderator.online('Designer').waitFor();
});

test('one user sees the other type, write, edit and delete', async () => {
  await moderator.typeUntil(designer, 'Moderator is typing');
  await moderator.write('Good mornign! Is the new logo ready?');
  await moderator.write('Wrong room');
  await designer.entry('Wrong room').waitFor();
  assert.equal(await designer.page.getByRole('button', { name: /Edit|Delete/ }).count(), 0);

  await moderator.edit('Good mornign', 'Good morning! Is the new logo ready?');
  await designer.lists(['Good morning! Is the new logo ready?', 'Wrong room']);
  await moderator.delete('Wrong room');
  await designer.lists(['Good morning! Is the new logo ready?']);
  await moderator.until(async () => !(await moderator.read('rooms/general')).includes('Wrong room'));
});

test('the keyboard keeps its place when an edit ends', async () => {
  const { keyboard } = moderator.page;
  const hasFocus = (text) =>
    moderator.until(async () => (await moderator.page.locator(':focus').textContent()) === text);
  await moderator.entry('Good morning').getByRole('button', { name: 'Edit' }).press('Enter');
  await moderator.page.getByLabel('New text').fill('Never mind');
  await moderator.picture('editing-wide');
  await keyboard.press('Escape');
  await hasFocus('Edit');
  await keyboard.press('Enter');
  await moderator.page.getByLabel('New text').press('Enter');
  await hasFocus('Edit');
  await moderator.lists(['Good morning! Is the new logo ready?']);
});

test('a small picture arrives, and a large one is refused', async () => {
  const input = designer.page.getByLabel('Picture');
  await input.setInputFiles({ name: 'large.png', mimeType: 'image/png', buffer: Buffer.alloc(200 * 1024) });
  await designer.shows('at most 192 KiB');
  await designer.write('Yes, here is the first draft:');
  await input.setInputFiles({ name: 'logo.png', mimeType: 'image/png', buffer: await designer.drawLogo() });
  const picture = moderator.page.getByAltText('logo.png');
  await moderator.until(() => picture.evaluate((image) => image.naturalWidth === 480));
});

test('what is written offline is shown at once, and sent once when the connection is back', async () => {
  const before = ['Good morning! Is the new logo ready?', 'Yes, here is the first draft:'];
  await designer.goOffline();
  await designer.submit('I am on the train, more soon.');
  await designer.edit(before[1], 'Yes, here it is:');
  await designer.shows('You are offline');
  await designer.entry('Yes, here it is:').getByText('Sending…').waitFor();
  await designer.picture('offline-narrow');
  await moderator.write('Looks great. I will order coffee to celebrate.');
  await designer.goOnline();

  const all = [
    before[0],
    'Yes, here it is:',
    'Looks great. I will order coffee to celebrate.',
    'I am on the train, more soon.',
  ];
  await moderator.lists(all);
  await designer.lists(all);
  await designer.page
    .getByText(/You are offline|Sending…/)
    .first()
    .waitFor({ state: 'detached' });
});

test('rooms count their unread messages, without edits and deleted ones', async () => {
  await designer.visit('# design');
  await designer.write('Purple or green?');
  await designer.write('Oops');
  await designer.write('Boht!');
  await moderator.link('# design 3 unread').waitFor();
  await designer.edit('Boht!', 'Both!');
  await designer.delete('Oops');
  await moderator.link('# design 2 unread').waitFor();
  await designer.visit('# general');
  await designer.entry('on the train').waitFor();
  await designer.typeUntil(moderator, 'Designer is typing');
  await moderator.picture('chat-wide');
  await designer.picture('chat-narrow');

  await moderator.visit('# design');
  await moderator.lists(['Purple or green?', 'Both!']);
  await moderator.visit('# general');
  await designer.visit('# design');
  await designer.write('One more');
  await moderator.link('# design 1 unread').waitFor();
});

test('a waiting message survives a reload, and a refused one shows why', async () => {
  await designer.page.route('**/mobile/v1/outbox', (route) => route.abort());
  await designer.submit('Patience');
  await designer.page.reload();
  await designer.entry('Patience').getByText('Sending…').waitFor();
  await designer.page.unrouteAll();
  await designer.entry('Patience').getByRole('button', { name: 'Edit' }).waitFor();
  await designer.lists(['Purple or green?', 'Both!', 'One more', 'Patience']);

  // The name becomes a header, which may have 1,024 bytes.
  const file = { name: 'x'.repeat(2_000), mimeType: 'image/png', buffer: await designer.drawLogo() };
  await designer.page.getByLabel('Picture').setInputFiles(file);
  await designer.entry('Not sent').getByRole('alert').waitFor();
  await designer.visit('# general');
  await designer.visit('# design');
  await designer.entry('Not sent').waitFor();
  await designer.picture('refused-narrow');
  await designer.page.getByRole('button', { name: 'Dismiss' }).click();
  await designer.entry('Not sent').waitFor({ state: 'detached' });
});

test('an erased message disappears', async () => {
  await designer.eraseFirst('rooms/design');
  await designer.lists(['Both!', 'One more', 'Patience']);
});

test('scrolling up loads older messages, with their edits in place', async () => {
  const notes = Array.from({ length: 70 }, (_, i) => `Note ${i}`);
  await moderator.visit('# engineering');
  await moderator.write('Frist');
  await moderator.publish('rooms/engineering', notes);
  await moderator.entry('Note 69').waitFor();
  await moderator.edit('Frist', 'First');
  await moderator.entry('First').getByText('edited').waitFor();

  await moderator.page.reload();
  await moderator.lists(notes.slice(-30));
  await moderator.until(async () => {
    await moderator.page.getByRole('log').evaluate((log) => log.scrollTo(0, -log.scrollHeight));
    return moderator.page.getByText('the beginning of the room').isVisible();
  });
  await moderator.lists(['First', ...notes]);
  await moderator.write('Back at the bottom');
  await moderator.until(() => moderator.page.getByRole('log').evaluate((log) => log.scrollTop === 0));
});

test('a private room is closed to others', async () => {
  assert.equal(await designer.link('# engineering').count(), 0);
  await designer.page.goto(`${url}/#engineering`);
  await designer.shows('This room is private');
  assert.match(await moderator.read('rooms/engineering'), /Note 1/);
  assert.doesNotMatch(await designer.read('rooms/engineering'), /Note/);
});

test('an order reports its progress and its result, also after a reload', async () => {
  await moderator.visit('Orders');
  // Progress is not stored, and a busy machine can miss all of it.
  await moderator.until(async () => {
    await moderator.page.getByRole('button', { name: 'Place order' }).click();
    const step = moderator.page.getByText(/Checking the stock|Packing|Printing the label/).first();
    return step.waitFor({ timeout: 15_000 }).then(
      () => true,
      () => false,
    );
  });
  await moderator.shows('Shipped as GV-');
  await moderator.page.reload();
  await moderator.shows('Shipped as GV-');
  await moderator.picture('orders-wide');

  await designer.visit('Orders');
  await designer.page.getByLabel('Product').selectOption('Green tea');
  await designer.page.getByRole('button', { name: 'Place order' }).click();
  await designer.shows('1 × Green tea');
  assert.equal(await designer.page.getByText('× Coffee beans').count(), 0);
  await designer.picture('orders-narrow');
});

test('an order is listed although its page never learns that it was placed', async () => {
  const { promise: isStored, resolve } = Promise.withResolvers();
  await designer.page.route('**/mobile/v1/**', async (route) => resolve(await route.fetch()));
  await designer.page.getByLabel('Product').selectOption('Grape juice');
  await designer.page.getByRole('button', { name: 'Place order' }).click();
  await isStored;
  await designer.page.reload();
  await designer.page.unrouteAll({ behavior: 'ignoreErrors' });
  await designer.page.getByRole('listitem').filter({ hasText: 'Grape juice' }).getByText('Shipped as').waitFor();
});

/** Asks the assistant, and freezes its worker after the first words, so that a slow browser cannot miss the middle. */
async function startAnswer(user, question) {
  const worker = Number(output.match(/(?<=kill -9 )\d+/g).at(-1));
  await user.visit('Assistant');
  await user.page.getByLabel('Your question').fill(question);
  await user.page.keyboard.press('Enter');
  const exchange = user.page.getByRole('listitem').filter({ hasText: question });
  await exchange.getByText('I am no').waitFor();
  process.kill(worker, 'SIGSTOP');
  return { worker, exchange, text: () => exchange.locator('.answer').textContent() };
}

test('an answer survives a reload and a killed worker, and never mixes two runs', async () => {
  const { worker, exchange, text } = await startAnswer(moderator, 'How does this work?');
  const seen = [];
  try {
    seen.push(await text());
    await moderator.page.reload();
    await exchange.getByText(seen[0]).waitFor();
    await moderator.picture('assistant-reloaded-wide');
  } finally {
    process.kill(worker, 'SIGKILL');
  }
  await moderator.until(async () => {
    seen.push(await text());
    return exchange.getByText('Complete', { exact: true }).isVisible();
  });
  const whole = await text();
  assert.match(whole, /^You asked.*all I know\.$/);
  for (const part of seen) assert.ok(whole.startsWith(part), part);
  await moderator.picture('assistant-complete-wide');
});

test('a stopped answer stays as far as it came, until it is deleted with its chunks', async () => {
  const { worker, exchange, text } = await startAnswer(designer, 'Can I stop you?');
  try {
    await exchange.getByRole('button', { name: 'Stop' }).click();
    await exchange.getByText('Stopped').waitFor();
  } finally {
    process.kill(worker, 'SIGCONT');
  }
  await designer.page.reload();
  await exchange.getByText('I am no').waitFor();
  await designer.picture('assistant-stopped-narrow');
  assert.doesNotMatch(await text(), /all I know/);

  const topic = (await designer.topics()).find((name) => name.includes('/answers/'));
  assert.match(await designer.read(topic), /I am no/);
  assert.doesNotMatch(await moderator.read(topic), /I am no/);
  designer.page.once('dialog', (dialog) => void dialog.accept());
  await exchange.getByRole('button', { name: 'Delete' }).click();
  await exchange.waitFor({ state: 'detached' });
  await designer.until(async () => JSON.parse(await designer.read(topic)).items.length === 0);
});

test('a banned user is signed out, and cannot sign in again', async () => {
  assert.equal(await designer.page.getByRole('button', { name: /^Ban/ }).count(), 0);
  moderator.page.once('dialog', (dialog) => void dialog.accept());
  await moderator.page.getByRole('button', { name: 'Ban Designer' }).click();
  await designer.shows('Your session has ended');
  await moderator.online('Designer').waitFor({ state: 'detached' });
  await designer.page.getByRole('button', { name: 'Sign in' }).click();
  await designer.page.getByRole('button', { name: 'designer Banned', disabled: true }).waitFor();
  await designer.picture('accounts-narrow');
  await designer.page.getByRole('button', { name: /^developer/ }).click();
  await moderator.online('Developer').waitFor();
});

test('users sign out, no page has reported an error, and Ctrl-C stops everything', async () => {
  await moderator.page.getByRole('button', { name: 'Sign out' }).click();
  await moderator.shows('Your session has ended');
  await moderator.page.getByRole('button', { name: 'Sign in' }).click();
  await moderator.shows('Choose a demo account');
  await moderator.picture('accounts-wide');
  const errors = [...designer.errors, ...moderator.errors];
  assert.deepEqual(
    errors.filter((error) => !error.includes('rooms/design was refused')),
    [],
  );
  app.kill('SIGINT');
  assert.deepEqual(await once(app, 'exit'), [0, null]);
  await assert.rejects(fetch(url));
});
