import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { newPosition, positionChanges } from '../journal/journal-position.ts';
import { MemoryKeyValue } from '../memory-key-value.fixture.ts';
import { buildStripes } from './build-stripes.ts';
import { ParityDatabase } from './parity-database.ts';

const records = 40_000;
const table = 'postings';
const keyOf = (i) => Buffer.from(String(i).padStart(5, '0'));

async function withoutStripes() {
  const raw = new MemoryKeyValue();
  const changes = Array.from({ length: records }, (_, i) => ({ table, key: keyOf(i), value: Uint8Array.of(i) }));
  await raw.write([...changes, ...positionChanges(newPosition())]);
  return raw;
}

/** Ends a build after its first transaction. */
async function interrupted() {
  const raw = await withoutStripes();
  const interrupt = ({ step, hasEnded }) => assert.ok(hasEnded || !step.startsWith('computing'), 'interrupted');
  await assert.rejects(buildStripes(raw, interrupt), /interrupted/);
  return raw;
}

function assertComplete(raw) {
  const results = [...new ParityDatabase(raw).check(true)];
  assert.ok(results.length >= records / 32 && results.every(Boolean));
}

test('an interrupted build continues where it was', async (t) => {
  const raw = await interrupted();
  const built = raw.count('parity');
  const write = t.mock.method(raw, 'write');
  await buildStripes(raw, ignoreProgress);
  const written = write.mock.calls.flatMap((call) => call.arguments[0]).length;
  assert.ok(built > 500 && built + written < raw.count('parity') + 10, `${built} before, and ${written} afterwards`);
  assertComplete(raw);
});

test('an interrupted build begins again if an earlier release has written since', async () => {
  const raw = await interrupted();
  await raw.write([{ table, key: keyOf(0), value: Uint8Array.of(7) }, ...positionChanges(newPosition())]);
  await buildStripes(raw, ignoreProgress);
  assertComplete(raw);
});

test('other work runs while a build checks a large table', async () => {
  const raw = await withoutStripes();
  let hasOtherRun = false;
  setImmediate(() => {
    hasOtherRun = true;
  });
  let blocking = 0;
  await buildStripes(raw, ({ done }) => {
    if (!hasOtherRun) blocking = done;
  });
  assert.ok(blocking > 0 && blocking < records / 2, `${blocking} records were read in one turn`);
});
