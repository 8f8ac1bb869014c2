/**
 * The configuration and the receiver of docs/how-to/webhooks.md, run as they are printed, apart from their addresses.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlock } from '../../../fixtures/code-blocks.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { request } from '../../clients.ts';
import { startCluster, stopCluster } from '../../cluster.ts';

test('the receiver gets the order of an end user, with the same id if it is sent twice', async () => {
  await using resources = new AsyncDisposableStack();
  const yaml = codeBlock('docs/how-to/webhooks.md#adding-an-endpoint', 'yaml', 'endpoints:');
  const code = codeBlock('docs/how-to/webhooks.md', 'js', 'createServer');
  const port = await lastingPort();
  const save = 'const save = (id, order) => console.log(id, order.crates);';
  const program = code.replace('listen(3000)', `listen(${port}, '127.0.0.1')`) + save;
  const env = { ...process.env, WEBHOOK_SECRET: /whsec_\w+/.exec(yaml)[0] };
  const receiver = spawn(process.execPath, ['--input-type=module', '--eval', program], { cwd: root, env });
  resources.defer(() => void receiver.kill());
  const saved = [];
  createInterface(receiver.stdout).on('line', (line) => saved.push(line));
  const url = `http://127.0.0.1:${port}`;
  await until('it refuses an unsigned request', async () => (await request(url, { json: {} })).status === 400, 120_000);

  const { path: directory } = resources.use(await temporaryFolder());
  const config = join(directory, 'grapevine.yaml');
  await writeFile(config, `${yaml.replace('https://shop.example', url)}  allowedAddresses: [127.0.0.1]\n`);
  const dataDir = join(directory, 'data');
  const cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, config }), stopCluster);
  const clientOf = async (subject, scope) =>
    resources.adopt(connect({ url: cluster.gateway, token: await tokenOf(dataDir, subject, { scope }) }), (one) =>
      one.close(),
    );
  const group = (await clientOf('support', 'queues:work:webhooks/* messages:read')).queue('webhooks/shop');
  await until('the endpoint is known', async () => (await group.inspect()).topics.includes('orders/eu'));
  const { id } = await (await clientOf('ada', 'messages:post:orders/eu')).publish('orders/eu', { crates: 4 });
  await until('it is delivered', async () => saved.length > 0 && (await group.inspect()).depth === 0);
  await group.replay(new Date(0));
  await until('it is delivered again', () => saved.length > 1);
  assert.deepEqual(new Set(saved), new Set([`${id} 4`]));
});
