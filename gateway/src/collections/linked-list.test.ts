import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { LinkedList, ListEntry } from './linked-list.ts';

class Named extends ListEntry {
  readonly name: number;

  constructor(name: number) {
    super();
    this.name = name;
  }
}

test('it has the same entries as a Set, in the same order', async () => {
  const operations = fc.array(fc.tuple(fc.boolean(), fc.nat(9)), { maxLength: 60 });
  await fc.assert(
    fc.property(operations, (steps) => {
      const entries = Array.from({ length: 10 }, (_, name) => new Named(name));
      const [list, model] = [new LinkedList<Named>(), new Set<number>()];
      for (const [adds, name] of steps) {
        const entry = entries[name] ?? assert.fail();
        if (!adds) list.delete(entry);
        else if (!model.has(name)) list.add(entry);
        if (adds) model.add(name);
        else model.delete(name);
      }
      assert.deepEqual(
        [...list].map(({ name }) => name),
        [...model],
      );
      assert.equal(list.size, model.size);
    }),
  );
});

test('an entry can be deleted while it is visited, and then references no others', () => {
  const list = new LinkedList<Named>();
  const entries = [1, 2, 3].map((name) => new Named(name));
  for (const entry of entries) list.add(entry);
  const visited: number[] = [];
  for (const entry of list) {
    visited.push(entry.name);
    list.delete(entry);
  }
  assert.deepEqual(visited, [1, 2, 3]);
  assert.equal(list.size, 0);
  for (const entry of entries) assert.deepEqual([entry.previous, entry.next], [undefined, undefined]);
});
