import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DecoderFuzzer } from './decoder-fuzzer.ts';

test('2,000 corrupted entries, segments, streams, tokens, cursors, watermarks and journals: rejected, or unchanged after decoding and encoding', async () => {
  const seed = 5;
  const fuzzer = await DecoderFuzzer.create(seed);
  for (let turn = 0; turn < 2_000; turn++) {
    try {
      fuzzer.check();
    } catch (error) {
      throw new Error(`turn ${turn} of seed ${seed}`, { cause: error });
    }
  }
  assert.deepEqual(Object.keys(fuzzer.outcomes), [
    'entry',
    'segment',
    'frames',
    'token',
    'cursor',
    'watermarks',
    'journal',
  ]);
  // The run must have reached both outcomes of every decoder.
  for (const [name, { taken, refused }] of Object.entries(fuzzer.outcomes)) {
    assert.ok(taken >= 100 && refused >= 100, `${name}: ${taken} taken, ${refused} refused`);
  }
});
