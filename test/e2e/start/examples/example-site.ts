import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import type { BrowserContext, Locator, Page } from 'playwright-core';
import { root } from '../../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { MobileClient } from '../../clients.ts';
import { type ClusterOptions, startCluster, stopCluster } from '../../cluster.ts';
import { startBrowser } from '../../operations/console/browser.ts';
import { Line } from './line.ts';

/** For a browser and a cluster on a busy machine, in milliseconds. */
export const timeout = 120_000;

export type Examples = Awaited<ReturnType<typeof startExamples>>;

export async function startExamples(resources: AsyncDisposableStack, options: Omit<ClusterOptions, 'dataDir'> = {}) {
  // What docs/how-to/examples.md says to run first in a checkout.
  await promisify(execFile)('npm', ['run', 'prepare'], { cwd: root });
  const { path: dataDir } = resources.use(await temporaryFolder());
  const site = await startSite(resources);
  const environment = {
    GRAPEVINE_GATEWAY__CORS: JSON.stringify({ origins: [site] }),
    GRAPEVINE_GATEWAY__AUTH__CLOCK_SKEW_SECONDS: '0',
  };
  const cluster = resources.adopt(await startCluster({ dataDir, environment, ...options }), stopCluster);
  const line = resources.use(await Line.to(cluster.gateway));
  const browser = resources.adopt(await startBrowser(), (one) => one.close());

  async function publish(topic: string, body: string): Promise<void> {
    await new MobileClient(cluster.gateway, cluster.tokens.mobile).publish({ topic, body, acks: 3 });
  }

  /** The example page in a tab of its own. */
  async function open(context: BrowserContext, topic: string, token = cluster.tokens.web): Promise<Page> {
    const page = await context.newPage();
    page.setDefaultTimeout(timeout);
    await page.goto(`${site}/#gateway=${line.url}&topic=${topic}&token=${token}`);
    return page;
  }

  return { cluster, line, site, browser, publish, open };
}

async function startSite(resources: AsyncDisposableStack): Promise<string> {
  const child = spawn(process.execPath, [join(root, 'docs/examples/web/serve.js')], {
    env: { ...process.env, PORT: '0' },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  resources.defer(() => void child.kill());
  const [address] = await once(createInterface(child.stdout), 'line');
  return new URL(String(address)).origin;
}

export const messagesOf = (page: Page): Locator => page.locator('#messages li span');

export async function write(page: Page, text: string): Promise<void> {
  await page.fill('#text', text);
  await page.click('#form button');
  await page.waitForFunction(() => document.querySelector('input')?.value === '');
}

export const showsStatus = (page: Page, text: RegExp): Promise<void> =>
  page.locator('#status').filter({ hasText: text }).waitFor();
