import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { JournaledKeyValue } from '../journal/journaled-key-value.ts';
import { seqKey } from '../keys.ts';
import { dataFile, LmdbKeyValue } from './lmdb-key-value.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-wipe-'));
after(() => rmSync(root, { recursive: true }));

const unstopped = new AbortController().signal;

async function newStore() {
  const directory = mkdtempSync(join(root, 'w-'));
  mkdirSync(join(directory, 'db'));
  return { directory, store: await openStore(directory) };
}

function openStore(directory) {
  return JournaledKeyValue.open(LmdbKeyValue.open(join(directory, 'db'), { readOnly: false }), directory);
}

/** Returns which of `texts` are in any file of `directory`. */
function textsIn(directory, texts) {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  const all = Buffer.concat(files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))));
  return texts.filter((text) => all.includes(text));
}

/** LMDB stores these within a page, in a page of their own, and in several pages. */
const sizes = [60, 300, 900, 1_900, 3_000, 9_000];

/** Segments with a text of their own, at the ends of several logs. */
class Segments {
  readonly #random;
  readonly #sizes = new Map();
  readonly stored = [];

  constructor(seed) {
    this.#random = new SeededRandom(seed);
  }

  async add(store, transactions) {
    for (let i = 0; i < transactions; i++) {
      await store.write(Array.from({ length: 1 + this.#random.below(30) }, () => this.#next()));
    }
  }

  /** Replaces about one in `of` segments. Returns these segments as they were. */
  async erase(store, of) {
    const erased = this.stored.filter(() => this.#random.below(of) === 0);
    await store.write(erased.map(({ table, key }) => ({ table, key, value: Buffer.alloc(150, 1) })));
    return erased;
  }

  #next() {
    const origin = String(this.#random.below(5)).repeat(32);
    const seq = this.#sizes.get(origin) ?? 0;
    this.#sizes.set(origin, seq + 1);
    const text = `text ${this.stored.length};`;
    const segment = { table: 'segments', key: seqKey(origin, seq), text };
    this.stored.push(segment);
    return { ...segment, value: Buffer.alloc(sizes[this.#random.below(sizes.length)], text) };
  }
}

describe('wiping a store', () => {
  for (const seed of [1, 2, 3]) {
    test(`leaves nothing of replaced values in any file, while writes continue (seed ${seed})`, async () => {
      const { directory, store } = await newStore();
      const segments = new Segments(seed);
      await segments.add(store, 60);
      const erased = await segments.erase(store, 30);
      const texts = erased.map(({ text }) => text);
      assert.notDeepEqual(textsIn(directory, texts), []);
      let isWiping = true;
      const wiping = store.wipe(erased, unstopped).finally(() => {
        isWiping = false;
      });
      while (isWiping) await segments.add(store, 1);
      await wiping;
      assert.deepEqual(textsIn(directory, texts), []);
      for (const { table, key, text } of segments.stored) {
        assert.equal(Buffer.from(store.get(table, key)).includes(text), !texts.includes(text));
      }
      await store.close();
    });
  }

  test('hardly lets the file grow, however often it is repeated', async () => {
    const { directory, store } = await newStore();
    await new Segments(1).add(store, 10);
    await store.wipe([], unstopped);
    const path = dataFile(join(directory, 'db'));
    const before = statSync(path).size;
    for (let i = 0; i < 5; i++) await store.wipe([], unstopped);
    assert.ok(statSync(path).size <= before + 5 * 4096);
    await store.close();
  });

  test('includes what a killed process wrote after the last page in use', async () => {
    const { directory, store } = await newStore();
    await store.close();
    appendFileSync(dataFile(join(directory, 'db')), Buffer.alloc(40 * 4096, 'never committed;'));
    const again = await openStore(directory);
    await again.wipe([], unstopped);
    assert.deepEqual(textsIn(directory, ['never committed;']), []);
    await again.close();
  });

  test('can be stopped, and continues after a restart', async () => {
    const { directory, store } = await newStore();
    const segments = new Segments(4);
    await segments.add(store, 40);
    const erased = await segments.erase(store, 1);
    const texts = erased.map(({ text }) => text);
    const stop = new AbortController();
    const wiping = store.wipe(erased, stop.signal);
    while (!hasFillers(store)) await new Promise((resolve) => setImmediate(resolve));
    stop.abort();
    await assert.rejects(wiping, { name: 'AbortError' });
    assert.ok(hasFillers(store));
    await store.close();
    const again = await openStore(directory);
    await again.wipe(erased, unstopped);
    assert.ok(!hasFillers(again));
    assert.deepEqual(textsIn(directory, texts), []);
    for (const { table, key } of erased) assert.equal(again.get(table, key).length, 150);
    await again.close();
  });
});

function hasFillers(store) {
  return [...store.range('meta', { from: Buffer.from('filler '), to: Buffer.from('filler!') })].length > 0;
}
