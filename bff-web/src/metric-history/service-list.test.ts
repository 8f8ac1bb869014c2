import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Exposition } from './exposition.ts';
import { servicesIn } from './service-list.ts';

const [first, second] = ['http://a:9080/metrics', 'http://b:9080/metrics'];

/** A gateway that sees the BFF at `c:8081` as `available`. */
const scrape = (process: string, available: number, version = '0.2.0') => ({
  process,
  exposed: new Exposition(`grapevine_build_info{version="${version}",commit="0123456789ab",instance="edge-1"} 1
grapevine_certificate_seconds_left{option="gateway.tls"} 60
grapevine_gateway_upstream_available{upstream="web",target="http://c:8081"} ${available}
grapevine_gateway_upstream_in_flight{upstream="web",target="http://c:8081"} 7
grapevine_gateway_upstream_info{upstream="web",target="http://c:8081",version="unknown",commit="unknown"} 1`),
});

test('lists every gateway, and each BFF once', () => {
  const gateway = { kind: 'gateway', version: '0.2.0', commit: '0123456789ab', available: true } as const;
  const bff = {
    kind: 'bff',
    name: 'web',
    url: 'http://c:8081',
    version: null,
    commit: null,
    certificates: [],
  } as const;
  const certificates = [{ option: 'gateway.tls', expiresMs: 61_000 }];
  assert.deepEqual(servicesIn([first, second], [scrape(first, 1)], 1_000), [
    { ...gateway, name: 'edge-1', url: first, connections: 7, certificates },
    {
      ...gateway,
      name: 'b:9080',
      url: second,
      version: null,
      commit: null,
      available: false,
      connections: null,
      certificates: [],
    },
    { ...bff, available: true, connections: 7 },
  ]);
  const both = servicesIn([first, second], [scrape(first, 1), scrape(second, 0)], 0);
  assert.deepEqual(both.slice(2), [{ ...bff, available: false, connections: 14 }]);
  assert.deepEqual(servicesIn([], [], 0), []);
});

test('leaves out a BFF that a new gateway has not checked yet, but not one that fails', () => {
  const seen = (available: number) => {
    const line = `grapevine_gateway_upstream_available{upstream="web",target="http://c:8081"} ${available}`;
    return servicesIn([first], [{ process: first, exposed: new Exposition(line) }], 0).map(({ kind }) => kind);
  };
  assert.deepEqual([seen(1), seen(0)], [['gateway'], ['gateway', 'bff']]);
});
