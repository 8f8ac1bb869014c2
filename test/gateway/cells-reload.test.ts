import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { readyPorts, startWorkers } from '@grapevine/gateway/testing/gateway-process.ts';
import { startRecordingUpstream } from '@grapevine/gateway/testing/recording-upstream.ts';
import { signWithHmac } from '@grapevine/gateway/testing/running-gateway.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

test('cells come and go without a restart, and streams end with their cell', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: folder } = resources.use(await temporaryFolder());
  const upstream = resources.adopt(await startRecordingUpstream(), (one) => one.stop());
  upstream.respondWith((_request, response) =>
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(': open\n\n'),
  );
  const cell = async (name, passphrase = name) => {
    await writeFile(`${folder}/${name}.key`, passphrase.repeat(32));
    return { edgeKeyFile: `${folder}/${name}.key`, upstreams: { web: [upstream.url], mobile: [upstream.url] } };
  };
  const file = `${folder}/grapevine.yaml`;
  const write = async (section) => {
    await writeFile(`${file}.new`, JSON.stringify({ gateway: section }));
    await rename(`${file}.new`, file);
  };
  await write({ upstreams: { web: [upstream.url] } });
  const gateway = await startWorkers(1, {}, ['--config', file]);
  resources.defer(() => gateway.child.kill() && gateway.exit);
  const { http, admin } = await readyPorts(gateway);
  const change = async (cells) => {
    await write({ cells });
    return fetch(`http://127.0.0.1:${admin}/reload`, { method: 'POST' });
  };
  const headers = { authorization: `Bearer ${await signWithHmac('ada')}`, accept: 'text/event-stream' };
  const open = () => fetch(`http://127.0.0.1:${http}/web/events`, { headers, signal: AbortSignal.timeout(120_000) });

  let stream = await open();
  for (const name of ['eu', 'us']) {
    assert.equal((await change({ [name]: { ...(await cell(name)), default: true } })).status, 200);
    assert.match(await stream.text(), /^: open/);
    stream = await open();
    assert.equal(stream.headers.get('grapevine-cell'), name);
  }
  await stream.body.cancel();
  const refused = await change({ a: await cell('a', 'same'), b: await cell('b', 'same') });
  assert.match(await refused.text(), /the cell a has the same passphrase/);
});
