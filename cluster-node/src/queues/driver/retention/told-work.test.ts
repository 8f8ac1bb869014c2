import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toldWork } from './told-work.ts';

test('a message stays if a voter knows a further group, topic or replay for it', async () => {
  const own = { name: 'g', topics: ['a'], replay: { epoch: 0, counter: 0 } };
  for (const [change, kept] of [
    [{}, []],
    [{ name: 'new' }, ['a']],
    [{ topics: ['a', 'b'] }, ['b']],
    [{ replay: { epoch: 1, counter: 1 } }, ['a']],
  ]) {
    const work = toldWork({
      work: { isNeeded: () => false },
      ownGroups: () => [own],
      survey: async () => ({ vectors: [new Map()], needed: 1, groups: [{ ...own, ...change }] }),
      flushed: () => new Map([['log', 1]]),
      clock: { monotonicMs: () => 0 },
    });
    const needed = () => ['a', 'b'].filter((topic) => work.isNeeded(topic, { origin: 'log', seq: 0 }));
    assert.deepEqual(needed(), ['a', 'b']);
    await work.catchUp();
    assert.deepEqual(needed(), kept);
  }
});

test('a message stays while this node lacks entries of a voter that does not tell its groups', async () => {
  const work = toldWork({
    work: { isNeeded: () => false },
    ownGroups: () => [],
    survey: async () => ({ vectors: [new Map([['log', 9]])], needed: 1, groups: [] }),
    flushed: () => new Map([['log', 1]]),
    clock: { monotonicMs: () => 0 },
  });
  const isNeeded = () => work.isNeeded('a', { origin: 'log', seq: 0 });
  assert.deepEqual([isNeeded(), await work.catchUp(), isNeeded()], [true, false, true]);
});
