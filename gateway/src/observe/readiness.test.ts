import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readinessOf } from './readiness.ts';

const instances = {
  ready: { healthy: true },
  starting: { healthy: true },
  distrusted: { healthy: false, distrust: 'the keys differ' },
  unreachable: { healthy: false },
};
const states = Object.keys(instances);

for (const eu of states) {
  test(`beside a cell that is ${eu}, the gateway is ready only with a ready cell, or if all are down`, () => {
    for (const us of states) {
      const cells = Object.entries({ eu, us });
      const bffs = cells.map(([cell, state]) => ({ name: cell, cell, isBff: true, instances: [instances[state]] }));
      const loading = cells.flatMap(([cell, state]) => (state === 'starting' ? { cell } : []));
      const readiness = readinessOf(bffs, loading);
      assert.deepEqual([readiness.cells.eu.status, readiness.cells.us.status], [eu, us]);
      const reached = [eu, us].filter((state) => state !== 'unreachable');
      const expected = reached.includes('ready') || reached.length === 0 ? ['ready'] : reached;
      assert.ok(expected.includes(readiness.status), `${readiness.status}, with us ${us}`);
    }
  });
}
