import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, LookupFunction } from 'node:net';
import { after, test } from 'node:test';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { TargetRules } from '@grapevine/shared/http/target-rules.ts';
import { Receiver } from './receiver.ts';

test('only public addresses are allowed, in every notation', () => {
  const rules = new TargetRules([]);
  const internal = ['127.0.0.1', '10.1.2.3', '172.31.0.1', '192.168.0.1', '100.64.0.1', '0.0.0.0', '224.0.0.1'];
  const internal6 = [
    '[::1]',
    '[::]',
    '[fd00::1]',
    '[fe80::1]',
    '[::ffff:10.0.0.1]',
    '[64:ff9b::a00:1]',
    '[2002:a00:1::]',
  ];
  const metadata = ['169.254.169.254', '[fd00:ec2::254]', 'metadata.google.internal'];
  const written = ['http://2130706433', 'http://0x7f.1', 'http://[::ffff:7f00:1]'].map((url) => new URL(url).hostname);
  for (const host of [...internal, ...internal6, ...metadata, ...written]) {
    assert.notEqual(rules.reasonAgainst(host), undefined, host);
  }
  for (const host of ['example.org', '8.8.8.8', '172.32.0.1', '[2606:4700::1]']) {
    assert.equal(rules.reasonAgainst(host), undefined, host);
  }
});

test('the configuration allows further addresses', () => {
  const rules = new TargetRules(['10.1.0.0/16', '::1']);
  for (const host of ['10.1.2.3', '[::1]', '[::ffff:10.1.2.3]'])
    assert.equal(rules.reasonAgainst(host), undefined, host);
  for (const host of ['10.2.0.1', '127.0.0.1']) assert.notEqual(rules.reasonAgainst(host), undefined, host);
});

/**
 * Every address is that of a server that this test started, so nothing else is reached even if the rules do not work.
 */
test('requests go only to an address that was checked', async () => {
  const resources = new AsyncDisposableStack();
  after(() => resources.disposeAsync());
  let requests = 0;
  const server = createServer((_request, response) => {
    requests++;
    response.end();
  }).listen(0, '127.0.0.1');
  resources.defer(() => void server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const lookup: LookupFunction = (_name, { all }, callback) => {
    if (all === true) callback(null, [{ address: '127.0.0.1', family: 4 }]);
    else callback(null, '127.0.0.1', 4);
  };
  const send = async (host: string, allowed: readonly string[]) => {
    const endpoint = { url: `http://${host}:${port}/`, topics: ['a'], secrets: [Buffer.alloc(24).toString('base64')] };
    const environment = { GRAPEVINE_WEBHOOKS__ENDPOINTS__TEST: JSON.stringify(endpoint) };
    const config = loadConfig({ environment }).webhooks.endpoints['test'];
    assert.ok(config !== undefined);
    const receiver = new Receiver({ config, rules: new TargetRules(allowed), lookup });
    resources.defer(() => receiver.close());
    const webhook = { id: 'a', topic: 'a', text: '', contentType: 'text/plain' };
    return receiver.send(webhook, Date.now(), new AbortController().signal);
  };
  for (const host of ['receiver.localhost', '127.0.0.1']) {
    const outcome = await send(host, []);
    assert.match(outcome.kind === 'failed' ? outcome.reason : '', /127\.0\.0\.1 is not a public address/, host);
  }
  assert.equal(requests, 0);
  for (const host of ['receiver.localhost', '127.0.0.1']) {
    assert.deepEqual(await send(host, ['127.0.0.1']), { kind: 'delivered' });
  }
  assert.equal(requests, 2);
});
