import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Batch } from '../batch.ts';
import { everything } from '../keys.ts';
import { MemoryKeyValue } from '../memory-key-value.fixture.ts';
import { PositionIndex } from './position-index.ts';
import { prefixBytes } from './position-record.ts';

const capacity = 512;
const sorted = (positions) => [...new Set(positions.map(({ ordinal, seq }) => `${ordinal}/${seq}`))].sort();

test('an inverted index finds the same as its runs, also with shared hashes and a flipped bit', () => {
  for (let seed = 0; seed < 12; seed++) {
    const random = new SeededRandom(seed);
    const batch = new Batch(new MemoryKeyValue());
    const index = new PositionIndex(0, capacity, { mostlyNew: false });
    const records = [];
    for (let seq = 0, count = 1_000 + random.below(3_000); seq < count; seq++) {
      const isShared = seq > 0 && random.float() < 0.05;
      const hash = isShared ? records[random.below(seq)].hash : random.bytes(32);
      const position = { ordinal: random.below(2), seq };
      records.push({ hash, position });
      index.add(hash, position);
      if (seq % capacity === capacity - 1) index.flush(batch, seq);
    }
    index.settle(Number.POSITIVE_INFINITY, batch);
    if (seed % 4 > 0) {
      const chunks = [...batch.range('runs', everything)];
      const [key, chunk] = chunks[random.below(chunks.length)];
      // Byte 0 of a record decides its order, byte 7 only its hash, and byte 15 its position.
      const at = 16 * random.below(chunk.length / 16) + [0, 7, 15][(seed % 4) - 1];
      batch.put('runs', key, chunk.with(at, chunk[at] ^ 0x80));
    }
    const findAll = () => records.map(({ hash, position }) => sorted(index.find(batch, hash, position)));
    const searched = findAll();
    index.invert(batch);
    assert.deepEqual(findAll(), searched, `seed ${seed}`);
  }
});

test('an inverted index does not find a record in which any two bits of the hash are flipped', () => {
  const hash = new SeededRandom(0).bytes(32);
  const position = { ordinal: 0, seq: 0 };
  for (let first = 0; first < 8 * prefixBytes; first++) {
    for (let second = 0; second < first; second++) {
      const flipped = hash.slice();
      for (const bit of [first, second]) flipped[bit >> 3] ^= 1 << (bit % 8);
      const batch = new Batch(new MemoryKeyValue());
      const index = new PositionIndex(0, 1, { mostlyNew: false });
      index.add(flipped, position);
      index.flush(batch, 0);
      index.settle(0, batch);
      index.invert(batch);
      assert.deepEqual(index.find(batch, hash, position), [], `bits ${first} and ${second}`);
    }
  }
});
