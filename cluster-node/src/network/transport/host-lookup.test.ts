import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { HostLookup } from './host-lookup.ts';

/** A name server that knows one host and records its queries. */
function fixture() {
  const clock = new ManualClock();
  const queries: string[] = [];
  const hosts = new HostLookup(async (host, family) => {
    queries.push(host);
    if (host !== 'node-1') throw Object.assign(new Error('no such host'), { code: 'ENOTFOUND' });
    return { address: '10.0.0.1', family };
  }, clock);
  const lookup = (host: string): Promise<string> =>
    new Promise((resolve) => hosts.lookup(host, 4, (error, address) => resolve(error?.code ?? address)));
  return { clock, queries, hosts, lookup };
}

test('IP addresses are returned immediately, without a query', () => {
  const { queries, hosts } = fixture();
  const results: unknown[] = [];
  hosts.lookup('127.0.0.1', 4, (...result) => results.push(result));
  hosts.lookup('::1', 6, (...result) => results.push(result));
  assert.deepEqual(results, [
    [null, '127.0.0.1', 4],
    [null, '::1', 6],
  ]);
  assert.deepEqual(queries, []);
});

test('IPv6 sockets get IPv4 addresses in mapped form', () => {
  const { hosts } = fixture();
  const results: unknown[] = [];
  for (let count = 0; count < 2; count++) hosts.lookup('10.0.0.1', 6, (...result) => results.push(result));
  assert.deepEqual(results, Array(2).fill([null, '::ffff:10.0.0.1', 6]));
});

test('multicast, broadcast and unspecified addresses are rejected, even from a name server', async () => {
  const { lookup, clock } = fixture();
  const nobody = ['224.0.0.1', '239.1.2.3', '255.255.255.255', '0.0.0.0', '::', 'ff02::1', '::ffff:224.0.0.1'];
  for (const address of nobody) assert.equal(await lookup(address), 'EADDRNOTAVAIL', address);
  const hosts = new HostLookup(async () => ({ address: '224.0.0.1', family: 4 }), clock);
  const code = await new Promise((resolve) => hosts.lookup('3758096385', 4, (error) => resolve(error?.code)));
  assert.equal(code, 'EADDRNOTAVAIL');
});

test('simultaneous and repeated lookups share one query', async () => {
  const { clock, queries, lookup } = fixture();
  assert.deepEqual(await Promise.all([lookup('node-1'), lookup('node-1')]), ['10.0.0.1', '10.0.0.1']);
  clock.advance(4_999);
  await lookup('node-1');
  assert.deepEqual(queries, ['node-1']);
  clock.advance(1);
  await lookup('node-1');
  assert.deepEqual(queries, ['node-1', 'node-1']);
});

test('a failure is cached as long as an address', async () => {
  const { clock, queries, lookup } = fixture();
  assert.equal(await lookup('node-9'), 'ENOTFOUND');
  assert.equal(await lookup('node-9'), 'ENOTFOUND');
  clock.advance(5_000);
  await lookup('node-9');
  assert.equal(queries.length, 2);
});

test('only a limited number of hosts is cached, and the oldest are queried again', async () => {
  const { queries, lookup } = fixture();
  await lookup('node-1');
  for (let i = 0; i < 1_024; i++) await lookup(`other-${i}`);
  await lookup('other-1023');
  assert.equal(queries.length, 1_025);
  await lookup('node-1');
  assert.equal(queries.length, 1_026);
});

test('a slow query is not repeated while it runs, and its result is cached from its end', async () => {
  const clock = new ManualClock();
  const { promise, resolve } = Promise.withResolvers();
  let queries = 0;
  const hosts = new HostLookup(() => {
    queries++;
    return promise;
  }, clock);
  const lookup = () => new Promise((done) => hosts.lookup('node-1', 4, done));
  const first = lookup();
  clock.advance(20_000);
  const second = lookup();
  resolve({ address: '10.0.0.1', family: 4 });
  await Promise.all([first, second]);
  clock.advance(4_999);
  await lookup();
  assert.equal(queries, 1);
});
