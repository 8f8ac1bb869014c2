/** The example programs: from a checkout, with the connection cut, and with programs and pages that end at any time. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { brotliCompressSync, brotliDecompressSync, gunzipSync } from 'node:zlib';
import { root } from '../../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { MobileClient } from '../../clients.ts';
import { type Examples, messagesOf, showsStatus, startExamples, timeout, write } from './example-site.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Examples['cluster'];
let line: Examples['line'];
let browser: Examples['browser'];
let publish: Examples['publish'];
let open: Examples['open'];

before(async () => {
  ({ cluster, line, browser, publish, open } = await startExamples(resources, { nodes: 3, single: true }));
});

/** The phone example, as somebody uses it in a terminal. */
class Phone implements Disposable {
  readonly lines: string[] = [];
  readonly #child: ChildProcess;

  constructor(topic: string, file: string) {
    const settings = { GRAPEVINE_URL: line.url, GRAPEVINE_TOKEN: cluster.tokens.mobile };
    this.#child = spawn(process.execPath, [join(root, 'docs/examples/phone/phone.js'), topic, file], {
      env: { ...process.env, ...settings },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    if (this.#child.stdout !== null) createInterface(this.#child.stdout).on('line', (text) => this.lines.push(text));
  }

  /** What it shows, without notices about the connection. */
  get messages(): string[] {
    return this.lines.filter((text) => !text.startsWith('('));
  }

  type(text: string): void {
    this.#child.stdin?.write(`${text}\n`);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}

test('the phone sends what was typed offline, and shows every message once, however often it is killed', async () => {
  await using directory = await temporaryFolder();
  const file = join(directory.path, 'phone.json');
  const waiting = async (): Promise<number> => (await readFile(file, 'utf8')).split('grapevine-outbox/').length - 1;
  await line.cut();
  {
    using phone = new Phone('phone', file);
    for (const text of ['first', 'second', 'x'.repeat(300_000)]) phone.type(text);
    await until('all three are stored', async () => (await waiting()) === 3);
    assert.match(phone.lines.join('\n'), /^\(offline: /);
    await phone.kill();
  }
  await line.restore();
  using phone = new Phone('phone', file);
  phone.type('third');
  await until('three messages are shown', () => phone.messages.length === 3, timeout);
  await phone.kill();
  await publish('phone', 'meanwhile');
  using later = new Phone('phone', file);
  await until('the message of the meantime is shown', () => later.lines.join().includes('meanwhile'), timeout);
  assert.deepEqual(
    later.messages,
    ['first', 'second', 'third', 'meanwhile'].map((text) => `mobile: ${text}`),
  );
  assert.equal(await waiting(), 0);
});

test('the page publishes, follows a topic, and verifies proofs', async () => {
  await using context = await browser.newContext();
  const page = await open(context, 'web');
  await write(page, 'from the page');
  await messagesOf(page).filter({ hasText: 'from the page' }).waitFor();
  await publish('web', 'from a phone');
  await messagesOf(page).filter({ hasText: 'from a phone' }).waitFor();
  assert.deepEqual(await messagesOf(page).allTextContents(), ['mobile: from a phone', 'web: from the page']);
  await page.getByRole('button', { name: 'Verify' }).first().click();
  await page.getByText(/“from a phone” is signed by [0-9a-f]{32}/).waitFor();
  await write(page, 'x'.repeat(300_000));
  await showsStatus(page, /was not published: .*at most/);
});

test('the page says why it stopped when a retry cannot help', async () => {
  await using context = await browser.newContext();
  await showsStatus(await open(context, 'web', 'nonsense'), /^Stopped: .*token/i);
  await showsStatus(await open(context, 'a%20b'), /^Stopped: Expected 1 to 200 characters/);
});

test('what two tabs wrote offline is published once, after one was closed and the other reloaded', async () => {
  await using context = await browser.newContext();
  const [closed, kept] = [await open(context, 'tabs'), await open(context, 'tabs')];
  await showsStatus(kept, /Connected/);
  await line.cut();
  const texts = Array.from({ length: 10 }, (_, i) => `message ${i}`);
  for (const [i, text] of texts.entries()) await write(i % 2 === 0 ? closed : kept, text);
  await showsStatus(kept, /^Offline, retrying: /);
  await closed.close();
  await kept.reload();
  await line.restore();
  await until('all are shown', async () => (await messagesOf(kept).count()) >= texts.length, timeout);
  await publish('tabs', 'last');
  await messagesOf(kept).filter({ hasText: 'last' }).waitFor();
  const shown = (await messagesOf(kept).allTextContents()).reverse();
  assert.deepEqual(shown, [...texts.map((text) => `web: ${text}`), 'mobile: last']);
});

/** A response as it is on the wire. */
async function onTheWire(path: string, headers: Record<string, string>, json?: object): Promise<Wire> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  const body = json === undefined ? undefined : JSON.stringify(json);
  const content: Record<string, string> = body === undefined ? {} : { 'content-type': 'application/json' };
  httpRequest(`${cluster.gateway}${path}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers: { authorization: `Bearer ${cluster.tokens.mobile}`, ...content, ...headers },
  })
    .once('response', resolve)
    .once('error', reject)
    .end(body);
  const response = await promise;
  assert.equal(response.statusCode, 200);
  return { encoding: response.headers['content-encoding'], bytes: await buffer(response) };
}

interface Wire {
  readonly encoding: string | undefined;
  readonly bytes: Buffer;
}

test('a page costs a phone fewer bytes than a browser, plain and compressed, and everybody gets the encoding that they take', async () => {
  const page = '/mobile/v1/topics/bytes/messages?limit=50';
  const client = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  for (let i = 0; i < 50; i++)
    await client.publish({ topic: 'bytes', acks: 3, body: `Reading ${i}: 21.5 °C, humidity 40 %` });
  const plain = await onTheWire(page, {});
  const query = `{ messages(topic: "bytes", first: 50) {
    edges { cursor node { id topic author createdAt body contentType key headers origin seq } }
    pageInfo { hasNextPage endCursor } } }`;
  const web = await onTheWire('/web/graphql', {}, { query });
  assert.ok(plain.bytes.length < 0.8 * web.bytes.length, `${plain.bytes.length} of ${web.bytes.length} bytes`);
  // Twice: the second time from the gateway's cache.
  for (const encoding of ['br', 'gzip', 'identity', 'br', 'gzip', 'identity']) {
    const { encoding: found = 'identity', bytes } = await onTheWire(page, { 'accept-encoding': encoding });
    assert.equal(found, encoding);
    const decode = { br: brotliDecompressSync, gzip: gunzipSync, identity: (same: Buffer) => same }[encoding];
    assert.equal(String(decode?.(bytes)), String(plain.bytes));
    const ofWeb = await onTheWire('/web/graphql', { 'accept-encoding': encoding }, { query });
    assert.equal(ofWeb.encoding ?? 'identity', encoding);
    assert.ok(bytes.length < ofWeb.bytes.length, `${encoding}: ${bytes.length} of ${ofWeb.bytes.length} bytes`);
  }
  assert.ok(brotliCompressSync(plain.bytes).length < brotliCompressSync(web.bytes).length);
});
