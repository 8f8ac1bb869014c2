import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GatewayStatus } from '../admin/admin.ts';
import { mergeStatus } from './report.ts';

/** The report of a worker with one request at each instance. Only instances called `down` are unhealthy. */
function statusWith(upstreams: Readonly<Record<string, readonly string[]>>): GatewayStatus {
  const instance = (url: string): object => ({ url, healthy: url !== 'down', inFlight: 1, window: {} });
  const all = Object.entries(upstreams).map(([name, urls]) => ({ name, attempts: {}, instances: urls.map(instance) }));
  return { upstreams: all, rates: [], load: {}, cache: {}, loadingRevocations: [] } as unknown as GatewayStatus;
}

test('workers that know different upstreams and instances report each under its own name', () => {
  const first = statusWith({ web: ['a', 'b'] });
  const second = statusWith({ added: ['c'], web: ['down', 'a'] });
  const merged = mergeStatus(first, second).upstreams.flatMap(({ name, instances }) =>
    instances.map(({ url, healthy, inFlight }) => `${name} ${url} ${healthy} ${inFlight}`),
  );
  assert.deepEqual(merged, ['web a true 2', 'web b true 1', 'web down false 1', 'added c true 1']);
});
