/** Browsers at two BFFs, a phone and the library in Node, in the same rooms of a cluster of real processes. */
import assert from 'node:assert/strict';
import { glob, readFile, stat } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import type { Browser } from 'playwright-core';
import { root } from '../../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { startBrowser } from '../../operations/console/browser.ts';
import { filesWith } from '../erasure/texts-in-files.ts';
import { startSecondEdge } from './second-edge.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let second: Awaited<ReturnType<typeof startSecondEdge>>;
let browser: Browser;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = { GRAPEVINE_GATEWAY__AUTH__CLOCK_SKEW_SECONDS: '0' };
  cluster = resources.adopt(await startCluster({ dataDir, environment }), stopCluster);
  second = await startSecondEdge(resources, cluster);
  browser = resources.adopt(await startBrowser(), (one) => one.close());
});

async function tokenOf(subject, ...flags) {
  const scope = 'messages:read:rooms/* messages:write:rooms/*';
  const args = ['token', '--subject', subject, '--scope', scope, '--data-dir', cluster.dataDir, ...flags];
  const { stdout, stderr } = await grapevine(...args);
  assert.notEqual(stdout, '', stderr);
  return stdout.trim();
}

/**
 * Opens a tab that is present in a topic, and notes what it sees. Only pages of a local server may connect to one, so
 * it is the console.
 */
async function openTab(gateway, name, topic) {
  const page = await (await browser.newContext()).newPage();
  await page.route('**/client/src/**/*.ts', async (route) => {
    const source = await readFile(join(root, new URL(route.request().url()).pathname), 'utf8');
    await route.fulfill({ contentType: 'text/javascript', body: stripTypeScriptTypes(source) });
  });
  await page.goto(`${gateway}/console/`);
  const enter = async ({ token, topic }) => {
    const { connect } = await import('/client/src/connect.ts');
    const client = connect({ url: location.origin, token });
    const signals = client.signals(topic);
    const presence = await client.presence(topic, { state: 'here' });
    await signals.ready;
    const seen = presence.members.map(({ author }) => `${author} is here`).sort();
    Object.assign(globalThis, { client, presence, seen });
    void (async () => {
      for await (const { author, body } of signals) seen.push(`${author} ${body.is}`);
    })();
    void (async () => {
      for await (const { joined, updated, left } of presence.changes()) {
        seen.push(...[...joined, ...updated].map(({ author, state }) => `${author} is ${state}`));
        seen.push(...left.map(({ author }) => `${author} left`));
      }
    })();
  };
  await page.evaluate(enter, { token: await tokenOf(name), topic });
  const seen = () => page.evaluate(() => globalThis.seen);
  return { page, seen, sees: (line) => until(`${name} sees: ${line}`, async () => (await seen()).includes(line)) };
}

/** The sizes of the data files and log files of the nodes. */
async function nodeFiles() {
  const files = {};
  for await (const path of glob(['node-*/**', 'logs/node-*'], { cwd: cluster.dataDir })) {
    const found = await stat(join(cluster.dataDir, path));
    if (found.isFile()) files[path] = found.size;
  }
  return files;
}

test('two browsers on different BFFs see each other join, type and leave, and the files of nodes do not grow', async () => {
  const topic = 'rooms/lobby';
  const ada = await openTab(cluster.gateway, 'ada', topic);
  const files = await nodeFiles();
  assert.ok(Object.keys(files).length > 6, JSON.stringify(files));
  const bob = await openTab(second.gateway, 'bob', topic);
  await ada.sees('bob is here');
  assert.deepEqual(await bob.seen(), ['ada is here', 'bob is here']);

  const requests = [];
  bob.page.on('request', (one) => requests.push(one.url()));
  await bob.page.evaluate((room) => globalThis.client.signal(room, { is: 'types' }), topic);
  await ada.sees('bob types');
  await ada.page.evaluate((room) => globalThis.client.signal(room, { is: 'waves' }), topic);
  await bob.sees('ada waves');
  await bob.page.evaluate(() => globalThis.presence.update('away'));
  await ada.sees('bob is away');
  assert.deepEqual(requests, [], 'everything travels on the WebSocket');

  await bob.page.close();
  await ada.sees('bob left');
  const story = ['ada is here', 'bob is here', 'bob types', 'ada waves', 'bob is away', 'bob left'];
  assert.deepEqual(await ada.seen(), story);
  assert.deepEqual(await nodeFiles(), files);
  // Journals have their full size from the start.
  for (const { name } of cluster.nodes) assert.deepEqual(await filesWith(join(cluster.dataDir, name), topic), []);
  await ada.page.close();
});

test('a phone is present without a connection, and needs no scope to erase for leaving', async () => {
  const ada = await openTab(second.gateway, 'ada', 'rooms/phones');
  const [url, token] = [`${cluster.gateway}/mobile/v1/topics/rooms%2Fphones`, await tokenOf('cy')];
  await request(`${url}/presence/phone`, { token, method: 'PUT', json: { state: 'walking' } });
  await ada.sees('cy is walking');
  await request(`${url}/signals`, { token, json: { body: { is: 'types' } } });
  await ada.sees('cy types');
  const call = { token, json: { topic: 'rooms/phones', body: { is: 'calls' } } };
  await request(`${cluster.gateway}/grapevine.v1.Presence/SendSignal`, call);
  await ada.sees('cy calls');
  assert.equal((await request(`${url}/presence`, { token })).body.count, 2);
  assert.equal((await request(`${url}/presence/phone`, { token, method: 'DELETE' })).status, 204);
  await ada.sees('cy left');
  await ada.page.close();
});

test('a member leaves when its token expires', async () => {
  const ada = await openTab(second.gateway, 'ada', 'rooms/short');
  const client = connect({ url: cluster.gateway, token: await tokenOf('di', '--ttl', '8s') });
  const presence = await client.presence('rooms/short', { state: 'here' });
  await assert.rejects(Array.fromAsync(presence.changes()), { code: 'UNAUTHENTICATED' });
  await ada.sees('di left');
  await ada.page.close();
});

test('no member leaves while nodes are killed; the members of a killed BFF join again, or else leave', async () => {
  const topic = 'rooms/faults';
  const ada = await openTab(cluster.gateway, 'ada', topic);
  const bob = await openTab(second.gateway, 'bob', topic);
  for (const { name } of cluster.nodes) await cluster.killAndAwait(name);
  await bob.page.evaluate(() => globalThis.presence.update('still here'));
  await ada.sees('bob is still here');
  assert.deepEqual(await ada.seen(), ['ada is here', 'bob is here', 'bob is still here']);

  await cluster.killAndAwait('bff-web');
  await second.killBff();
  await ada.sees('bob left');
  const authors = () => ada.page.evaluate(() => globalThis.presence.members.map(({ author }) => author).join());
  await until('ada has joined again', async () => (await authors()) === 'ada');
});
