import assert from 'node:assert/strict';
import type { NetworkInterfaceInfo } from 'node:os';
import { test } from 'node:test';
import { advertisedHost } from './advertised-host.ts';

function at(address: string, internal = false): NetworkInterfaceInfo {
  const rest = { address, netmask: '', mac: '', internal, cidr: null };
  return address.includes(':') ? { ...rest, family: 'IPv6', scopeid: 0 } : { ...rest, family: 'IPv4' };
}

const loopback = { lo: [at('127.0.0.1', true), at('::1', true)] };
const machine = { ...loopback, eth0: [at('fe80::1'), at('2001:db8::5'), at('10.0.0.5')], docker0: [at('172.17.0.1')] };

test('a node that listens on one host advertises that host, or the configured one', () => {
  assert.equal(advertisedHost({ host: '10.0.0.7' }, machine).host, '10.0.0.7');
  assert.equal(advertisedHost({ host: 'node-7' }, machine).host, 'node-7');
  assert.deepEqual(advertisedHost({ host: '0.0.0.0', advertiseHost: 'node-7' }, machine), {
    host: 'node-7',
    others: [],
  });
});

test('a node that listens on all addresses advertises one address of its machine', () => {
  assert.deepEqual(advertisedHost({ host: '0.0.0.0' }, machine), { host: '10.0.0.5', others: ['172.17.0.1'] });
  assert.deepEqual(advertisedHost({ host: '::', advertiseHost: '::' }, machine), {
    host: '10.0.0.5',
    others: ['172.17.0.1', '2001:db8::5'],
  });
  assert.equal(advertisedHost({ host: '::' }, { eth0: [at('fe80::1'), at('2001:db8::5')] }).host, '2001:db8::5');
  assert.equal(advertisedHost({ host: '0.0.0.0' }, loopback).host, '127.0.0.1');
});
