import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedWork } from './shared-work.ts';

const [ann, bob] = ['ann', 'bob'].map((subject) => ({ subject, scopes: [] }));
const done = (...receipts) => ({ settlements: receipts.map((receipt) => ({ outcome: 'done', receipt })) });

test('requests of one caller for one group are served together, and each gets its own part', async () => {
  const shared = new SharedWork();
  const responses = [
    shared.add(ann, 'jobs', done('a', 'b')),
    shared.add(bob, 'jobs', done('c')),
    shared.add(ann, 'mails', done('d')),
    shared.add(ann, 'jobs', done('e')),
    shared.add(ann, 'jobs', done('f')),
  ];
  const served = [];
  shared.serve(async ({ identity, group, settlements, count }) => {
    served.push([identity.subject, group, count]);
    const results = settlements.map(({ receipt }) => receipt);
    return { results, jobs: [1, 2].slice(0, count).map((i) => `${identity.subject} ${group} ${i}`) };
  });
  assert.deepEqual(served, [
    ['ann', 'jobs', 3],
    ['bob', 'jobs', 1],
    ['ann', 'mails', 1],
  ]);
  assert.deepEqual(await Promise.all(responses), [
    { results: ['a', 'b'], jobs: ['ann jobs 1'] },
    { results: ['c'], jobs: ['bob jobs 1'] },
    { results: ['d'], jobs: ['ann mails 1'] },
    { results: ['e'], jobs: ['ann jobs 2'] },
    { results: ['f'], jobs: [] },
  ]);
});

test('a joined request has at most 100 settlements, and its failure is reported to each worker', async () => {
  const shared = new SharedWork();
  const responses = [60, 40, 1].map((length) => shared.add(ann, 'jobs', done(...Array(length).fill('r'))));
  const sizes = [];
  shared.serve(({ settlements }) => {
    sizes.push(settlements.length);
    return Promise.reject(new Error('no owner'));
  });
  await Promise.all(responses.map((response) => assert.rejects(response, /no owner/)));
  assert.deepEqual(sizes, [100, 1]);
});
