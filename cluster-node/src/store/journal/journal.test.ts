import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { acknowledgedRecords, createJournal, hasJournal, readJournal, usedJournal } from './journal.ts';
import {
  blockBytes,
  type JournalRecord,
  journalNames,
  maxPayloadBytes,
  recordHeaderBytes,
  sealRecord,
} from './journal-format.ts';
import { newPosition, type OpenPosition, withNewSalt } from './journal-position.ts';
import { JournalWriter, maxRecordsUnderWay } from './journal-writer.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-journal-'));
after(() => rmSync(root, { recursive: true }));

interface Journal {
  readonly directory: string;
  readonly position: OpenPosition;
  readonly writer: JournalWriter;
}

async function newJournal(): Promise<Journal> {
  const directory = mkdtempSync(join(root, 'j-'));
  const position = withNewSalt(newPosition());
  await createJournal(directory, position.id);
  return { directory, position, writer: new JournalWriter(directory, 0, position.salt) };
}

/** Appends a payload of `length` bytes, each with the record's number. */
function append(writer: JournalWriter, length: number): Promise<void> {
  const number = writer.newest + 1;
  return writer.append(length, (payload) => payload.fill(number));
}

/**
 * A file with three acknowledged records, followed by two from `from` to `to` that were being written when the power
 * failed.
 */
async function powerFailure(): Promise<{ file: Buffer; salt: Uint8Array; from: number; to: number }> {
  const { directory, position, writer } = await newJournal();
  for (const length of [10, 9_000, 100]) await append(writer, length);
  await Promise.all([append(writer, 5_000), append(writer, 700)]);
  writer.close();
  const [from, to] = [6 * blockBytes, 9 * blockBytes];
  // Cut off the rest of the file, which is only zeros, to keep the test fast.
  const file = readFileSync(join(directory, journalNames[0])).subarray(0, to + blockBytes);
  return { file, salt: position.salt, from, to };
}

/** The number of a record. Fails unless it has the payload that `append` wrote. */
function numberOf({ sequence, payload }: JournalRecord): number {
  assert.ok(Buffer.alloc(payload.length, sequence).equals(payload));
  return sequence;
}

/** The numbers of the records after `applied`. Fails unless they have the payloads that `append` wrote. */
function read({ directory, position }: Journal, applied = 0): number[] {
  return readJournal(directory, { ...position, applied }).map(numberOf);
}

function numbers(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, i) => from + i);
}

/** Changes a file's bytes like a failing disk. */
function corrupt(directory: string, name: string, change: (file: Buffer) => void): void {
  const path = join(directory, name);
  const file = readFileSync(path);
  change(file);
  writeFileSync(path, file);
}

function isCorruption(error: unknown): boolean {
  return error instanceof GrapevineError && error.code === 'DATA_DAMAGED';
}

describe('journal', () => {
  test('returns the records after a position in order, whatever their length', async () => {
    const journal = await newJournal();
    assert.deepEqual(read(journal), []);
    const lengths = [1, 0, 5000, blockBytes - recordHeaderBytes, blockBytes - recordHeaderBytes + 1, 300_000];
    for (const length of lengths) await append(journal.writer, length);
    assert.deepEqual(
      readJournal(journal.directory, journal.position).map(({ payload }) => payload.length),
      lengths,
    );
    assert.deepEqual(read(journal), numbers(1, 6));
    assert.deepEqual(read(journal, 4), [5, 6]);
    journal.writer.close();
  });

  test('accepts a limited number of overlapping records and confirms them in order', async () => {
    const journal = await newJournal();
    const { writer } = journal;
    const order: number[] = [];
    for (let i = 0; i < 200; i++) {
      await writer.room();
      const number = writer.newest + 1;
      // The first record of each pair is longer, so it would finish last if the order were not kept.
      void append(writer, i % 2 === 0 ? 60_000 : 10).then(() => {
        order.push(number);
        assert.ok(writer.confirmed >= number);
      });
    }
    await writer.settled();
    assert.deepEqual(order, numbers(1, 200));
    assert.deepEqual(read(journal, 190), numbers(191, 200));
    for (let i = 0; i < maxRecordsUnderWay; i++) void append(writer, 1);
    assert.throws(() => append(writer, 1), RangeError);
    await writer.settled();
    writer.close();
  });

  test('switches between its files, overwrites old records and keeps those that are still needed', async () => {
    const journal = await newJournal();
    const { writer } = journal;
    // Three records fit into a file. The database is two records behind.
    const length = Math.floor(maxPayloadBytes / 3) - blockBytes;
    for (let number = 1; number <= 20; number++) {
      const blocking = writer.blockedBy(length);
      assert.ok(blocking <= Math.max(0, number - 4), `record ${number} would wait for ${blocking}`);
      await append(writer, length);
      assert.deepEqual(read(journal, Math.max(0, number - 3)), numbers(Math.max(1, number - 2), number));
    }
    writer.close();
  });

  test('continues after the last record when reopened, and ignores earlier records', async () => {
    const journal = await newJournal();
    for (let i = 0; i < 5; i++) await append(journal.writer, 9000);
    journal.writer.close();
    const position = withNewSalt({ ...journal.position, applied: 5 });
    const writer = new JournalWriter(journal.directory, 5, position.salt);
    for (let i = 0; i < 2; i++) await append(writer, 10);
    writer.close();
    assert.deepEqual(read({ ...journal, position }, 5), [6, 7]);
    assert.deepEqual(read({ ...journal, position: withNewSalt(position) }, 7), []);
  });

  test('returns all acknowledged records, and no incomplete ones, after a cut at any byte', async () => {
    const { file, salt, from, to } = await powerFailure();
    const seen = new Set<number>();
    for (let cut = to; cut > from; cut--) {
      file.writeUInt8(0, cut - 1);
      const found = acknowledgedRecords([file], salt, 0);
      assert.deepEqual(found.map(numberOf), numbers(1, found.length));
      seen.add(found.length);
    }
    assert.deepEqual([...seen], [5, 4, 3]);
  });

  test('returns all acknowledged records after losing any set of sectors', async () => {
    const sector = 512;
    const random = new SeededRandom(7);
    const { file, salt, from, to } = await powerFailure();
    const seen = new Set<number>();
    for (let round = 0; round < 3000; round++) {
      const torn = Buffer.from(file);
      for (let at = from; at < to; at += sector) {
        if (random.below(10) === 0) torn.fill(0, at, at + sector);
      }
      const found = acknowledgedRecords([torn], salt, 0);
      assert.deepEqual(found.map(numberOf), numbers(1, found.length));
      seen.add(found.length);
    }
    // If only the first of the last two records is torn, neither is returned. That leaves three.
    assert.deepEqual([...seen].sort(), [3, 4, 5]);
  });

  test('reports a corrupted record that was acknowledged, wherever it is', async () => {
    const journal = await newJournal();
    const { directory, writer } = journal;
    for (const length of [10, 9_000, 20_000]) await append(writer, length);
    corrupt(directory, 'journal-0', (file) => file.writeUInt8(1, 2 * blockBytes + 100));
    assert.throws(() => read(journal), isCorruption);
    assert.deepEqual(read(journal, 2), [3], 'no error if the database has the record');
    writer.close();

    const other = await newJournal();
    const length = Math.floor(maxPayloadBytes / 2) - blockBytes;
    for (let i = 0; i < 4; i++) await append(other.writer, length);
    corrupt(other.directory, 'journal-0', (file) => file.writeUInt8(99, 4 * blockBytes));
    assert.throws(() => read(other), isCorruption);
    other.writer.close();
  });

  test('reports any flipped bit in an acknowledged record', async () => {
    const { file, salt } = await powerFailure();
    // The second record, which the third record confirms.
    const [start, length] = [2 * blockBytes, 9_000];
    for (let bit = 8 * start; bit < 8 * (start + recordHeaderBytes + length); bit += bit % 5 === 0 ? 3 : 11) {
      const [at, mask] = [Math.floor(bit / 8), 1 << (bit % 8)];
      file.writeUInt8(file.readUInt8(at) ^ mask, at);
      assert.throws(() => acknowledgedRecords([file], salt, 0), isCorruption);
      file.writeUInt8(file.readUInt8(at) ^ mask, at);
    }
    assert.equal(acknowledgedRecords([file], salt, 0).length, 5);
  });

  test('reports missing, truncated or foreign files, unless no record is needed', async () => {
    for (const name of journalNames) {
      const { directory, position, writer } = await newJournal();
      writer.close();
      const spoil = (how: () => void) => {
        how();
        assert.throws(() => readJournal(directory, position), isCorruption);
        assert.equal(hasJournal(directory, position.id), false);
        assert.deepEqual(readJournal(directory, { ...position, salt: undefined }), []);
      };
      assert.ok(hasJournal(directory, position.id));
      spoil(() => corrupt(directory, name, (file) => file.write('something else')));
      spoil(() => writeFileSync(join(directory, name), 'short'));
      spoil(() => rmSync(join(directory, name)));
      assert.throws(() => readJournal(directory, { ...position, id: newPosition().id }), isCorruption);
    }
  });

  test('tells whether it was used', async () => {
    const { directory, writer } = await newJournal();
    assert.equal(usedJournal(directory), undefined);
    assert.equal(usedJournal(root), undefined);
    await append(writer, 10);
    writer.close();
    assert.equal(usedJournal(directory), join(directory, journalNames[0]));
  });

  test('does not mistake a record inside a payload for a real one', async () => {
    const journal = await newJournal();
    await append(journal.writer, 10);
    // A complete record with the next number, but with the wrong salt. It starts at a block inside a record that is
    // then torn.
    const forged = Buffer.alloc(blockBytes, 7);
    sealRecord(forged, newPosition().id, { sequence: 2, confirmed: 1, payloadBytes: 10 });
    await journal.writer.append(2 * blockBytes, (payload) =>
      payload.fill(1).set(forged, blockBytes - recordHeaderBytes),
    );
    journal.writer.close();
    corrupt(journal.directory, 'journal-0', (file) => file.fill(0, 2 * blockBytes + 100, 2 * blockBytes + 200));
    assert.deepEqual(read(journal), [1]);
  });

  test('reports a file that was removed or replaced while in use', async () => {
    const { directory, writer } = await newJournal();
    writer.requireFiles();
    const path = join(directory, journalNames[1]);
    const content = readFileSync(path);
    rmSync(path);
    assert.throws(() => writer.requireFiles(), /ENOENT/);
    writeFileSync(path, content);
    assert.throws(() => writer.requireFiles(), /replaced/);
    writer.close();
  });
});
