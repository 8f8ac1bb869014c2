import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newPosition, positionChanges } from '../../store/journal/journal-position.ts';
import { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { ParityDatabase } from '../../store/parity/parity-database.ts';
import { completeMark } from '../../store/parity/stored-stripes.ts';
import { checkParity } from './check-parity.ts';
import { Problems } from './problems.ts';

function problemsOf(raw) {
  const problems = new Problems();
  checkParity(raw, problems);
  return problems.list();
}

test('corruption is reported in whichever stripe it is, but not the stripes that an earlier release has outdated', async () => {
  const raw = new MemoryKeyValue();
  await new ParityDatabase(raw).write(positionChanges(newPosition()));
  for (const [key, value] of [...raw.scan('parity')].filter(([key]) => key[0] !== completeMark.key[0])) {
    for (const corrupted of [value.with(5, value[5] ^ 1), undefined]) {
      await raw.write([{ table: 'parity', key, value: corrupted }]);
      assert.match(problemsOf(raw).join(), /a stripe is corrupted/, key.toHex());
    }
    await raw.write([{ table: 'parity', key, value }]);
  }
  assert.deepEqual(problemsOf(raw), []);
  const record = { table: 'postings', key: Uint8Array.of(1), value: Uint8Array.of(1) };
  await raw.write([record, ...positionChanges(newPosition())]);
  assert.deepEqual(problemsOf(raw), []);
});
