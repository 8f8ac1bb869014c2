import assert from 'node:assert/strict';
import { rename, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { readyPorts, startWorkers } from './support/gateway-process.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { signWithHmac } from './support/running-gateway.ts';

test('cells come and go without a restart, and streams end with their cell', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: directory } = resources.use(await temporaryFolder());
  const upstream = resources.adopt(await startRecordingUpstream(), (one) => one.stop());
  upstream.respondWith((_request, response) =>
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write(': open\n\n'),
  );
  const cell = async (name, passphrase = name) => {
    await writeFile(`${directory}/${name}.key`, passphrase.repeat(32));
    return { edgeKeyFile: `${directory}/${name}.key`, upstreams: { web: [upstream.url], mobile: [upstream.url] } };
  };
  const file = `${directory}/grapevine.yaml`;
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

test("the gateway's own key file cannot get the passphrase of a cell while a service acts for its callers", async () => {
  await using resources = new AsyncDisposableStack();
  const { path: directory } = resources.use(await temporaryFolder());
  const { url } = resources.adopt(await startRecordingUpstream(), (one) => one.stop());
  for (const name of ['own', 'eu', 'us']) await writeFile(`${directory}/${name}.key`, name.repeat(32));
  const cell = (name) => ({ edgeKeyFile: `${directory}/${name}.key`, upstreams: { web: [url], mobile: [url] } });
  const upstreams = { web: [url], shop: { instances: [url], actsForCaller: true } };
  const file = `${directory}/grapevine.yaml`;
  await writeFile(file, JSON.stringify({ gateway: { upstreams, cells: { eu: cell('eu'), us: cell('us') } } }));
  const gateway = await startWorkers(1, { GRAPEVINE_SECRETS__EDGE_KEY_FILE: `${directory}/own.key` }, [
    '--config',
    file,
  ]);
  resources.defer(() => gateway.child.kill() && gateway.exit);
  await readyPorts(gateway);
  await writeFile(`${directory}/own.key`, 'eu'.repeat(32));
  await until('it is refused', () => /the cell eu has the same passphrase/.test(gateway.output() + gateway.errors()));
});
