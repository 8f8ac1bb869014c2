/** The system's Chromium. */

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { type Browser, chromium } from 'playwright-core';

/** Timeout for the browser's start on a busy machine, in milliseconds. */
const launchMs = 60_000;

/** Longest time in milliseconds in which a browser draws an empty page on a busy machine. */
const drawMs = 30_000;
const maxAttempts = 3;

/** Starts a browser without a window. */
export async function startBrowser(): Promise<Browser> {
  for (let attempt = 1; ; attempt++) {
    const browser = await launch();
    if (attempt === maxAttempts || (await canDraw(browser))) return browser;
    await browser.close();
  }
}

/**
 * A browser that starts on a busy machine may never draw anything, and clicks and screenshots would wait for it in
 * vain.
 */
async function canDraw(browser: Browser): Promise<boolean> {
  const page = await browser.newPage();
  const isDrawn = page.screenshot({ timeout: drawMs }).then(
    () => true,
    () => false,
  );
  return isDrawn.finally(() => page.close());
}

function launch(): Promise<Browser> {
  return chromium.launch({
    executablePath: programOnPath('chromium'),
    timeout: launchMs,
    // Users' browsers keep pages for the back button.
    ignoreDefaultArgs: ['--disable-back-forward-cache'],
    // The sandbox does not work as root, for example in a container, and only our own page is opened. Shared memory is
    // small there, too.
    args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu'],
  });
}

function programOnPath(name: string): string {
  const paths = (process.env['PATH'] ?? '').split(delimiter).map((directory) => join(directory, name));
  const found = paths.find((path) => existsSync(path));
  if (found === undefined) throw new Error(`${name} is not on PATH; npm run install:programs installs it`);
  return found;
}
