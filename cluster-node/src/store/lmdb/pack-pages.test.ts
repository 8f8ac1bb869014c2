import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { maxPayloadBytes } from '../journal/journal-format.ts';
import { JournaledKeyValue } from '../journal/journaled-key-value.ts';
import { everything, seqKey } from '../keys.ts';
import { dataFile, LmdbKeyValue } from './lmdb-key-value.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-pack-'));
after(() => rmSync(root, { recursive: true }));

const table = 'segments';
const origin = 'ab'.repeat(16);
const directly = (write) => write();
const blockOf = (seq) => ({ from: seqKey(origin, seq), to: seqKey(origin, seq + 1_024) });
const contents = (database) => Array.from(database.range(table, everything), (pair) => Buffer.concat(pair).toHex());
const changes = (seqs, bytesOf) => seqs.map((seq) => ({ table, key: seqKey(origin, seq), value: bytesOf(seq) }));
const upTo = (count) => Array.from({ length: count }, (_, seq) => seq);

function newDatabase(t) {
  const directory = mkdtempSync(join(root, 'p-'));
  const database = LmdbKeyValue.open(directory, { readOnly: false });
  t.after(() => database.close());
  return { directory, database };
}

for (const bytes of [540, 1_800]) {
  test(`values of 200 bytes that replaced ones of ${bytes} take at most 290, also before longer ones`, async (t) => {
    const { database } = newDatabase(t);
    const [count, shortened] = [4_200, 4_096];
    await database.write(changes(upTo(count), (seq) => Buffer.alloc(bytes, `${seq};`)));
    await database.write(changes(upTo(shortened), (seq) => Buffer.alloc(200, `${seq}.`)));
    const before = contents(database);
    for (let seq = 0; seq < shortened; seq += 1_024) await database.pack(table, blockOf(seq), directly);
    assert.deepEqual(contents(database), before);
    await database.write(changes(upTo(count).slice(shortened), () => undefined));
    assert.ok(database.usedBytes < 290 * shortened + 65_536, `found ${database.usedBytes / shortened} bytes each`);
  });
}

for (const seed of [1, 2, 3]) {
  test(`packing changes no value, and leaves no copy of a text that a wipe would miss (seed ${seed})`, async (t) => {
    const { directory, database } = newDatabase(t);
    const random = new SeededRandom(seed);
    const seqs = upTo(2_048);
    const lengths = [300, 300, 900, 900, 1_900, 2_200, 3_000];
    const textOf = (seq) =>
      Buffer.alloc(seq % 97 === 0 ? 9_000 : lengths[random.below(lengths.length)], `text ${seq};`);
    await database.write(changes(seqs, textOf));
    const erase = (some) => database.write(changes(some, () => Buffer.alloc(200)));
    const [expired, erased] = [0, 1].map((half) => seqs.filter((seq) => seq % 3 === half));
    await erase(expired);
    const before = contents(database);
    for (const seq of [512, 0, 1_024, 1_536]) await database.pack(table, blockOf(seq), directly);
    assert.deepEqual(contents(database), before);
    await erase(erased);
    await database.wipe(
      changes(
        erased.filter((seq) => seq % 64 === 1),
        () => undefined,
      ),
      directly,
      t.signal,
    );
    const found = new Set(readFileSync(dataFile(directory), 'latin1').match(/text \d+;/g));
    assert.deepEqual(
      erased.filter((seq) => found.has(`text ${seq};`)),
      [],
    );
  });
}

test('packing does not undo a write that is too large for the journal and goes directly to the database', async (t) => {
  const { directory, database } = newDatabase(t);
  const store = await JournaledKeyValue.open(database, directory);
  await store.write(changes(upTo(32), () => Buffer.from('old')));
  const huge = { table: 'meta', key: Buffer.from('huge'), value: Buffer.alloc(maxPayloadBytes) };
  let written = Promise.resolve();
  const pack = database.pack.bind(database);
  t.mock.method(database, 'pack', (of, range, inTurn) =>
    pack(of, range, (write) =>
      inTurn(() => {
        const packed = write();
        written = store.write([huge, ...changes([5], () => Buffer.from('new'))]);
        return packed;
      }),
    ),
  );
  await store.pack(table, blockOf(0));
  await written;
  assert.equal(Buffer.from(store.get(table, seqKey(origin, 5))).toString(), 'new');
  await store.close();
});

test('deleting segments changes no other, and leaves no copy of a text that a wipe would miss', async (t) => {
  const { directory, database } = newDatabase(t);
  const seqs = upTo(2_048);
  const isText = (seq) => seq % 50 === 0;
  const textOf = (seq) => Buffer.alloc(500, `text ${seq};`);
  await database.write(changes(seqs, (seq) => (isText(seq) ? textOf(seq) : Buffer.alloc(200))));
  // The same transaction needs new pages elsewhere, and gets the pages that the deletions have emptied.
  const later = upTo(1_500).map((i) => 5_000 + i);
  const appended = changes(later, () => Buffer.alloc(2_200));
  const deleted = seqs.filter((seq) => !isText(seq)).reverse();
  await database.write([...changes(deleted, () => undefined), ...appended]);
  const texts = changes(seqs.filter(isText), textOf);
  assert.deepEqual(
    contents(database),
    [...texts, ...appended].map(({ key, value }) => Buffer.concat([key, value]).toHex()),
  );
  await database.write(changes(seqs.filter(isText), () => Buffer.alloc(200)));
  await database.wipe(texts, directly, t.signal);
  assert.equal(readFileSync(dataFile(directory), 'latin1').match(/text \d+;/)?.[0], undefined);
});
