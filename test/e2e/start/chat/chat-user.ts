import assert from 'node:assert/strict';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import axe from 'axe-core';
import type { Browser, Locator, Page, ViewportSize, WebSocketRoute } from 'playwright-core';
import { root } from '../../../../tools/runner/test-files.ts';
import { until } from '../../../fixtures/until.ts';

/** For a browser and a cluster on a busy machine, in milliseconds. */
const timeoutMs = 90_000;

/** A person with a browser of their own, in the chat example. */
export class ChatUser {
  readonly page: Page;
  /** Uncaught errors, and React's warnings. */
  readonly errors: string[] = [];
  readonly #sockets: WebSocketRoute[] = [];

  static async open(browser: Browser, url: string, viewport: ViewportSize): Promise<ChatUser> {
    const user = new ChatUser(await browser.newPage({ viewport }));
    await user.page.routeWebSocket(/graphql/, (socket) => void user.#sockets.push(socket, socket.connectToServer()));
    await user.page.goto(url);
    return user;
  }

  private constructor(page: Page) {
    this.page = page;
    page.setDefaultTimeout(timeoutMs);
    page.on('pageerror', ({ message }) => this.errors.push(message));
    page.on('console', (line) => {
      const isNetwork = /^(Failed to load resource|WebSocket connection)/.test(line.text());
      if (line.type() === 'error' && !isNetwork) this.errors.push(line.text());
    });
  }

  async signIn(account: string): Promise<void> {
    await this.page.getByRole('button', { name: 'Sign in' }).click();
    await this.page.getByRole('button', { name: new RegExp(`^${account}`) }).click();
    await this.shows('the beginning of the room');
  }

  /** The browser's offline mode leaves open WebSockets alone. */
  async goOffline(): Promise<void> {
    await this.page.context().setOffline(true);
    for (const socket of this.#sockets.splice(0)) await socket.close();
  }

  goOnline(): Promise<void> {
    return this.page.context().setOffline(false);
  }

  link(name: string): Locator {
    return this.page.getByRole('link', { name });
  }

  entry(text: string): Locator {
    return this.page.locator('.entry', { hasText: text });
  }

  online(name: string): Locator {
    return this.page.getByRole('region', { name: 'Online' }).getByRole('listitem').filter({ hasText: name });
  }

  async visit(name: string): Promise<void> {
    await this.link(name).click();
    await this.page.getByRole('heading', { name }).waitFor();
    await this.page.getByText('Loading…').waitFor({ state: 'detached' });
  }

  /** Sends a message, and waits until it is stored. */
  async write(text: string): Promise<void> {
    await this.submit(text);
    await this.entry(text).getByRole('button', { name: 'Edit' }).waitFor();
  }

  async submit(text: string): Promise<void> {
    await this.page.getByLabel('Your message').fill(text);
    await this.page.keyboard.press('Enter');
    await this.entry(text).first().waitFor();
  }

  async edit(text: string, edited: string): Promise<void> {
    await this.entry(text).getByRole('button', { name: 'Edit' }).click();
    await this.page.getByLabel('New text').fill(edited);
    await this.page.keyboard.press('Enter');
  }

  async delete(text: string): Promise<void> {
    this.page.once('dialog', (dialog) => void dialog.accept());
    await this.entry(text).getByRole('button', { name: 'Delete' }).click();
  }

  /** Types until `reader` shows `notice`: a single signal can be lost. */
  async typeUntil(reader: ChatUser, notice: string): Promise<void> {
    let length = 0;
    await this.until(async () => {
      await this.page.getByLabel('Your message').fill('Thanks!'.slice(0, 5 + (length++ % 3)));
      return reader.page.getByText(notice).isVisible();
    });
  }

  shows(text: string): Promise<void> {
    return this.page.getByText(text).first().waitFor();
  }

  /** Waits until the room has exactly these texts. */
  async lists(expected: readonly string[]): Promise<void> {
    const texts = (): Promise<string[]> => this.page.locator('.entry .text').allTextContents();
    await this.until(async () => isDeepStrictEqual(await texts(), expected)).catch(async () =>
      assert.deepEqual(await texts(), expected),
    );
  }

  async until(condition: () => Promise<boolean>): Promise<void> {
    await until(String(condition), condition, timeoutMs);
  }

  /** The response of the REST API to this user for the messages of a topic. */
  read(topic: string): Promise<string> {
    return this.#request(`/mobile/v1/topics/${encodeURIComponent(topic)}/messages`);
  }

  /** The names of the topics that this user may read. */
  async topics(): Promise<string[]> {
    const { items } = JSON.parse(await this.#request('/mobile/v1/topics'));
    return items.map(({ name }: { name: string }) => name);
  }

  async publish(topic: string, bodies: readonly string[]): Promise<void> {
    await this.#request('/mobile/v1/outbox', {
      items: bodies.map((body) => ({ topic, body, idempotencyKey: body.replaceAll(' ', '-') })),
    });
  }

  /** Erases the oldest message of a topic without ending its key. */
  async eraseFirst(topic: string): Promise<void> {
    const [, id] = /"id":"(\w{64})"/.exec(await this.read(topic)) ?? [];
    await this.#request('/web/graphql', { query: `mutation { eraseMessage(id: "${id}") { heldBy } }` });
  }

  #request(path: string, body?: object): Promise<string> {
    const headers = { 'grapevine-session': 'any', 'content-type': 'application/json', 'cache-control': 'no-cache' };
    const init = body === undefined ? { headers } : { headers, method: 'POST', body: JSON.stringify(body) };
    return this.page.evaluate(`fetch('${path}', ${JSON.stringify(init)}).then((response) => response.text())`);
  }

  /** A bunch of grapes as a PNG file, 480 pixels wide. */
  async drawLogo(): Promise<Buffer> {
    const url = await this.page.evaluate<string>(`{
      const pen = Object.assign(document.createElement('canvas'), { width: 480, height: 224 }).getContext('2d');
      const fill = (color, ...ellipse) => { pen.beginPath(); pen.ellipse(...ellipse, 0, 7); pen.fillStyle = color; pen.fill(); };
      fill('#efe8fb', 240, 112, 400, 400, 0);
      fill('#58b368', 264, 42, 28, 12, -0.5);
      for (const [x, y] of [[196, 88], [240, 88], [284, 88], [218, 126], [262, 126], [240, 164]]) fill('#6436b8', x, y + 4, 21, 21, 0);
      pen.canvas.toDataURL();
    }`);
    return Buffer.from(url.slice(url.indexOf(',') + 1), 'base64');
  }

  /** Saves a screenshot, and checks that the page is accessible and does not scroll sideways. */
  async picture(name: string): Promise<void> {
    await this.page.mouse.move(0, 0);
    await this.page.screenshot({ path: join(root, 'test/output/chat', `${name}.png`) });
    await this.page.evaluate(axe.source);
    const violations = await this.page.evaluate(`axe.run().then(({ violations }) => violations.flatMap(
      ({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
    assert.deepEqual(violations, [], name);
    assert.ok(await this.page.evaluate('document.documentElement.scrollWidth <= innerWidth'), `${name} is too wide`);
  }
}
