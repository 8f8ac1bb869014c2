/**
 * "A first page" of the manual, followed step by step in a project that has installed the package. Only the ports
 * differ.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import express from 'express';
import { codeBlock } from '../../../fixtures/code-blocks.ts';
import { startBrowser } from '../../operations/console/browser.ts';
import type { HostProject } from './host-project.ts';

/** For a browser and a cluster on a busy machine, in milliseconds. */
const timeout = 120_000;

/** Returns the lines that the page shows in the end. */
export async function followFirstPage(project: HostProject): Promise<string[]> {
  const section = 'docs/start/quickstart.md#a-first-page';
  const commands = codeBlock(section, 'sh', 'dist/client.js').match(/^[^#\n].*/gm) ?? [];
  assert.equal(commands.length, 4, 'the guide has other steps than this test');
  const [copyLibrary = '', startCluster = '', printToken = '', publish = ''] = commands;

  const directory = join(project.path, 'public');
  await mkdir(directory);
  await using server = express().use(express.static(directory)).listen(0, 'localhost');
  await once(server, 'listening');
  const site = `http://localhost:${(server.address() as AddressInfo).port}`;

  await project.run('sh', '-c', copyLibrary);
  await using cluster = await project.upBy(startCluster.replace('http://localhost:5173', site));
  await writeFile(
    join(directory, 'index.html'),
    codeBlock(section, 'html', '<script').replace('http://127.0.0.1:8080', cluster.gateway),
  );
  const { stdout: token } = await project.run('sh', '-c', printToken);

  await using browser = await startBrowser();
  const page = await browser.newPage();
  page.setDefaultTimeout(timeout);
  await page.goto(`${site}/#${token.trim()}`);
  const lines = page.locator('li');
  await lines.first().waitFor();
  await project.run('sh', '-c', publish);
  await lines.nth(1).waitFor();
  return await lines.allTextContents();
}
