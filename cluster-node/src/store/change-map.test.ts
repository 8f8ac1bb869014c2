import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChangeMap } from './change-map.ts';

const changeOf = (number, value) => ({ table: 'meta', key: Buffer.from(`key ${number}`), value });

test('keeps the newest change of each key in the order of the first ones, also among so many keys that hashes collide', () => {
  // About 19 pairs of them have the same hash.
  const keys = 200_000;
  const changes = new ChangeMap();
  for (let i = 0; i < keys; i++) changes.set(changeOf(i, Uint8Array.of(1)));
  const newest = Array.from({ length: keys }, (_, i) => changeOf(i, undefined));
  for (const change of newest.toReversed()) changes.set(change);

  assert.ok(newest.every((change) => changes.get(change.key) === change));
  assert.ok([...changes.values()].every((change, i) => change === newest[i]));
  assert.equal(changes.get(changeOf(keys).key), undefined);
});

test('a range has the newest changes of its keys in order, however searches and changes alternate', () => {
  const map = new ChangeMap();
  const newest = new Map();
  for (let i = 0; i < 500; i++) {
    const key = (i * 37) % 200;
    map.set({ table: 'meta', key: Uint8Array.of(key), value: Uint8Array.of(i) });
    newest.set(key, i % 256);
    const [from, to] = [i % 150, (i % 150) + 50];
    const found = map.between(Uint8Array.of(from), Uint8Array.of(to)).map((one) => [one.key[0], one.value[0]]);
    const expected = [...newest].filter(([one]) => one >= from && one < to).sort(([a], [b]) => a - b);
    assert.deepEqual(found, expected);
  }
});
