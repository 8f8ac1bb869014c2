/** The manual's rules for writes: their configuration, credentials, server and commands, on free ports. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlock, manualText } from '../../../fixtures/code-blocks.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { request } from '../../clients.ts';
import { startCluster, stopCluster } from '../../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const section = 'docs/how-to/custom-bff.md#rules-for-writes';
const server = codeBlock(section, 'js', 'import express');
const opening = codeBlock(section, 'js', 'newest: null');
const closing = codeBlock(section, 'js', 'isOpen: false');
const AsyncFunction = (async () => {}).constructor;
const tokens = {};
let url: string;
let auctioneer: ReturnType<typeof connect>;

before(async () => {
  const directory = resources.use(await temporaryFolder()).path;
  const [basePort, port] = [await freeBasePort(1), await lastingPort()];
  const [config, dataDir] = [join(directory, 'grapevine.yaml'), join(directory, 'data')];
  await writeFile(config, codeBlock(section, 'yaml', 'upstreams:').replace('3000', port));
  url = resources.adopt(await startCluster({ dataDir, single: true, nodes: 1, basePort, config }), stopCluster).gateway;
  for (const [, subject, scope] of manualText(section).matchAll(/--subject (\w+) --scope '(.*?)'/g)) {
    tokens[subject] = await tokenOf(dataDir, subject, { scope });
  }
  // Users install the package. Here, the sources take its place.
  const code = server
    .replace('grapevine/client', '@grapevine/client/connect.ts')
    .replace('grapevine/server', './bin/package/server.ts');
  const env = { ...process.env, GATEWAY: url, PORT: port, AUCTION_KEY: tokens.auction };
  const child = spawn(process.execPath, ['--input-type=module', '--eval', code], {
    cwd: root,
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  resources.defer(() => void child.kill());
  auctioneer = resources.adopt(connect({ url, token: tokens.auction }), (client) => client.close());
  await new AsyncFunction('grapevine', opening)(auctioneer);
  await until('the BFF responds', async () => (await bid(0)).status === 400, 120_000);
});

const bid = (amount, lot = 'clock') =>
  request(`${url}/auction/lots/${lot}/bids`, { token: tokens.ada, json: { amount } });
const lotNow = async () => (await auctioneer.state('lots')).messages.get('clock');

test('the highest of simultaneous bids wins, and a closed lot cannot be taken in any way', async () => {
  const statuses = await Promise.all([bid(10), bid('99'), bid(1.5), bid(99, 'vase')]);
  assert.deepEqual(
    statuses.map(({ status }) => status),
    [409, 400, 400, 404],
  );
  const [, highest] = await Promise.all([20, 50, 30, 40].map((amount) => bid(amount)));
  assert.equal(highest.status, 204);
  await new AsyncFunction('grapevine', closing)(auctioneer);
  const closed = await lotNow();
  assert.deepEqual(closed.body, { price: 50, bidder: 'ada', isOpen: false });

  for (const amount of [1, 1_000]) {
    const { status, body } = await bid(amount);
    assert.deepEqual([status, body], [409, { detail: 'This lot is closed.' }]);
  }
  const ada = resources.adopt(connect({ url, token: tokens.ada }), (client) => client.close());
  assert.ok((await ada.state('lots')).messages.has('clock'));
  const taken = { price: 1, bidder: 'ada', isOpen: false };
  await assert.rejects(ada.publish('lots', taken, { key: 'clock' }), { code: 'FORBIDDEN' });
  await assert.rejects(
    ada.update('lots', 'clock', () => taken),
    { code: 'FORBIDDEN' },
  );
  await assert.rejects(ada.erase(closed.id), { code: 'FORBIDDEN' });
  assert.equal((await lotNow()).id, closed.id);
});
