import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { describe, test } from 'node:test';
import { clientAddress } from '@grapevine/gateway/limit/client-address.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { problemSchema } from '@grapevine/shared/contracts/problem.ts';
import { AddressList } from '@grapevine/shared/http/address-list.ts';
import { until } from '../../fixtures/until.ts';
import { startRunningGateway } from '../support/running-gateway.ts';

test('a list contains addresses and networks of both families, in any notation', () => {
  const list = new AddressList(['10.0.0.0/8', '192.0.2.7', '2001:db8::/32', '::1', 'fe80::/10']);
  const inside = ['10.255.0.1', '192.0.2.7', '2001:DB8:0:0::9', '0:0:0:0:0:0:0:1', '::ffff:10.1.2.3', 'fe80::1%eth0'];
  const outside = [
    '11.0.0.1',
    '192.0.2.8',
    '2001:db9::',
    '::2',
    '::ffff:11.1.2.3',
    'unknown',
    '',
    '10.0.0.0/8',
    '10.1',
  ];
  for (const address of inside) assert.equal(list.contains(address), true, address);
  for (const address of outside) assert.equal(list.contains(address), false, address);
  assert.equal(new AddressList(['0.0.0.0/0']).contains('203.0.113.1'), true);
  assert.equal(new AddressList([]).contains('203.0.113.1'), false);
});

test('an invalid network is rejected with its position', () => {
  for (const entry of ['10.0.0.0/33', '10.0.0', 'example.org', '::/129', '']) {
    const parsed = configSchema.safeParse({ gateway: { ipAccess: { deny: [entry] } } });
    assert.match(String(parsed.error), /expected an IP address or network/, entry);
  }
});

describe('behind proxies', () => {
  const trusted = new AddressList(['10.0.0.0/8', '2001:db8::/64']);
  const cases: [name: string, peer: string, header: string | undefined, client: string][] = [
    ['a stranger that forges it', '203.0.113.9', '198.51.100.1', '203.0.113.9'],
    ['no header', '10.0.0.1', undefined, '10.0.0.1'],
    ['one proxy', '10.0.0.1', '198.51.100.1', '198.51.100.1'],
    ['a client that forged more to the left', '10.0.0.1', '127.0.0.1, 10.9.9.9, 198.51.100.1', '198.51.100.1'],
    ['two proxies', '10.0.0.1', '1.1.1.1,198.51.100.1,10.0.0.2', '198.51.100.1'],
    ['IPv6 proxies and client', '2001:db8::5', 'x, 2001:db9::1 , 2001:db8::6', '2001:db9::1'],
    ['only proxies', '10.0.0.1', '10.0.0.3, 10.0.0.2', '10.0.0.3'],
    ['a port', '10.0.0.1', '198.51.100.1:4711', '198.51.100.1'],
    ['brackets and a port', '10.0.0.1', '[2001:db9::1]:4711', '2001:db9::1'],
    ['IPv4 written as IPv6', '10.0.0.1', '::ffff:198.51.100.1', '198.51.100.1'],
    ['something else than an address', '10.0.0.1', '198.51.100.1, unknown', '10.0.0.1'],
    ['nothing behind the comma', '10.0.0.1', '198.51.100.1,', '10.0.0.1'],
    ['an empty header', '10.0.0.1', '', '10.0.0.1'],
    ['endless proxies', '10.0.0.1', `198.51.100.1${', 10.0.0.2'.repeat(1_000)}`, '10.0.0.2'],
  ];
  for (const [name, peer, header, client] of cases) {
    test(name, () => assert.equal(clientAddress(peer, header, trusted), client));
  }
});

interface Outcome {
  readonly status: number;
  readonly code: string | undefined;
  /** Returns the address that the upstream gets. */
  readonly told: Readonly<Record<string, unknown>> | undefined;
}

async function ask(ipAccess: object, headers: Record<string, string>): Promise<Outcome> {
  const gateway = await startRunningGateway({ ipAccess });
  try {
    const response = await gateway.fetch('/console/app.js', { headers });
    const code = response.status === 200 ? undefined : problemSchema.parse(await response.json()).code;
    return { status: response.status, code, told: gateway.web.received.at(-1)?.headers };
  } finally {
    await gateway.stop();
  }
}

describe('through the gateway', () => {
  const refused = { status: 403, code: 'ADDRESS_REFUSED', told: undefined };

  test('denied addresses, and those not on an allow list, are rejected on public routes too', async () => {
    assert.deepEqual(await ask({ deny: ['127.0.0.0/8'] }, {}), refused);
    assert.deepEqual(await ask({ deny: ['127.0.0.1'], allow: ['127.0.0.1'] }, {}), refused);
    assert.deepEqual(await ask({ allow: ['10.0.0.0/8', '::1'] }, {}), refused);
    assert.equal((await ask({ allow: ['127.0.0.0/8'], deny: ['127.0.0.2'] }, {})).status, 200);
  });

  test('a forged forwarding header has no effect and is not forwarded', async () => {
    const forged = {
      'x-forwarded-for': '10.0.0.1',
      'x-real-ip': '10.0.0.1',
      forwarded: 'for=10.0.0.1',
      'x-forwarded-proto': 'https',
    };
    assert.deepEqual(await ask({ allow: ['10.0.0.0/8'] }, forged), refused);
    const { told } = await ask({}, forged);
    assert.deepEqual(
      [told?.['x-forwarded-for'], told?.['x-forwarded-proto'], told?.['forwarded'], told?.['x-real-ip']],
      ['127.0.0.1', 'http', undefined, undefined],
    );
  });

  test('the client behind a trusted proxy is rejected, or reaches the upstream with its own address', async () => {
    const trustedProxies = ['127.0.0.1'];
    const headers = { 'x-forwarded-for': '10.0.0.1, 198.51.100.1', 'x-forwarded-proto': 'https' };
    assert.deepEqual(await ask({ trustedProxies, deny: ['198.51.100.0/24'] }, headers), refused);
    const { told } = await ask({ trustedProxies, deny: ['10.0.0.0/8'] }, headers);
    assert.equal(told?.['x-forwarded-for'], '198.51.100.1');
    assert.equal(told?.['x-forwarded-proto'], 'https');
  });

  test('the access log has the address of a client that is rejected behind a trusted proxy', async () => {
    const gateway = await startRunningGateway({ ipAccess: { trustedProxies: ['127.0.0.1'], deny: ['198.51.100.1'] } });
    const response = await gateway.fetch('/console/app.js', { headers: { 'x-forwarded-for': '198.51.100.1' } });
    assert.equal(response.status, 403);
    await until('it was logged', () => gateway.logs.some(({ address }) => address === '198.51.100.1'));
    await gateway.stop();
  });
});

test('a denied client that resets its connection right after the request is refused', async (t) => {
  const gateway = await startRunningGateway({ ipAccess: { deny: ['127.0.0.2'] } });
  t.after(() => gateway.stop());
  const authorization = `Bearer ${await gateway.token()}`;
  // Caches the token and connects to the upstream, so that the next request would be forwarded at once.
  await (await gateway.fetch('/web/x', { headers: { authorization } })).text();
  const lines = `Host: a\r\nX-Request-Id: reset\r\nAuthorization: ${authorization}\r\n`;
  const client = `
    const socket = require('node:net').connect({ host: '127.0.0.1', port: ${gateway.port}, localAddress: '127.0.0.2' });
    socket.write(process.argv[1], () => socket.resetAndDestroy());`;
  // Blocks the gateway. When it accepts the connection, the system still has the request, but no longer the address.
  execFileSync(process.execPath, ['-e', client, `DELETE /web/x HTTP/1.1\r\n${lines}\r\n`]);
  await until('the request is logged', () => gateway.logs.some(({ requestId }) => requestId === 'reset'));
  await (await gateway.fetch('/web/x')).text();
  assert.equal(gateway.web.started(), 2);
});
