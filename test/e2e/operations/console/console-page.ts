import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import axe from 'axe-core';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { root } from '../../../../tools/runner/test-files.ts';
import type { Cluster } from '../../cluster.ts';

/** Timeout for anything to appear, in milliseconds: the machine may be busy with other tests. */
const showMs = 45_000;
const outputFolder = join(root, 'test/output/console');

const wide = { width: 1_360, height: 900 };
const phone = { width: 360, height: 740 };

export type Tone = 'equal' | 'forked' | 'unreachable' | 'differing' | 'damaged' | 'trouble';

/** The console in a browser tab. Records all errors of the page. */
export class ConsolePage {
  readonly page: Page;
  /**
   * Errors that the browser reports, including violations of the page's policy, and requests to other hosts than the
   * gateway.
   */
  readonly complaints: string[] = [];
  readonly #url: string;

  private constructor(page: Page, { gateway }: Cluster) {
    this.page = page;
    this.#url = `${gateway}/console/`;
    page.setDefaultTimeout(showMs);
    page.on('pageerror', (error) => this.complaints.push(error.message));
    page.on('request', (request) => {
      const url = request.url();
      if (!url.startsWith(gateway) && !url.startsWith('data:')) this.complaints.push(`asked ${url}`);
    });
    page.on('console', (message) => {
      // Some tests stop servers on purpose.
      if (
        message.type() === 'error' &&
        !/Failed to load resource|WebSocket connection to .* failed/.test(message.text())
      ) {
        this.complaints.push(message.text());
      }
    });
  }

  /** Opens a tab with a new profile; `openIn` opens one of several tabs that share a profile. */
  static async open(browser: Browser, cluster: Cluster, token = cluster.tokens.operator): Promise<ConsolePage> {
    return ConsolePage.openIn(await browser.newContext({ viewport: wide }), cluster, token);
  }

  static async openIn(
    profile: BrowserContext,
    cluster: Cluster,
    token = cluster.tokens.operator,
  ): Promise<ConsolePage> {
    const page = await profile.newPage();
    const opened = new ConsolePage(page, cluster);
    await page.goto(`${opened.#url}#token=${token}`);
    return opened;
  }

  async go(hash: string): Promise<void> {
    await this.page.goto(`${this.#url}${hash}`);
  }

  /** Waits until the first screen shows this verdict. */
  async untilVerdict(tone: Tone, words: string): Promise<void> {
    await this.page.locator(`.verdict[data-tone="${tone}"] h1`, { hasText: words }).waitFor();
  }

  /** The problems that axe-core finds, each with its element. */
  async violations(): Promise<string[]> {
    // Evaluated from outside, so that the page's own policy need not allow it.
    await this.page.evaluate(axe.source);
    return this.page.evaluate<string[]>(`axe.run().then(({ violations }) => violations.flatMap(
      ({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html)))`);
  }

  /** Like `picture`, on a wide screen and on a phone. */
  async pictures(name: string): Promise<void> {
    await this.picture(name);
    await this.page.setViewportSize(phone);
    await this.picture(`${name}-phone`);
    await this.page.setViewportSize(wide);
  }

  /** Like `pictures`, in light and in dark colours. */
  async picturesInBothSchemes(name: string): Promise<void> {
    await this.pictures(name);
    await this.page.emulateMedia({ colorScheme: 'dark' });
    await this.pictures(`${name}-dark`);
    await this.page.emulateMedia({ colorScheme: 'light' });
  }

  /** Saves a screenshot of the whole page, and checks that it does not scroll sideways and is accessible. */
  async picture(name: string): Promise<void> {
    await mkdir(outputFolder, { recursive: true });
    await this.page.screenshot({ path: join(outputFolder, `${name}.png`), fullPage: true });
    assert.deepEqual(await this.violations(), [], name);
    const [content, width] = await this.page.evaluate<[number, number]>(
      '[document.documentElement.scrollWidth, innerWidth]',
    );
    assert.ok(content <= width, `${name}: ${content} px of content in ${width} px`);
  }
}
