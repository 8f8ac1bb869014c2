import assert from 'node:assert/strict';
import { test } from 'node:test';
import { repetitionsIn } from './ended-repetitions.ts';
import { versionsBefore, versionsIn, versionsRecord } from './erased-versions.ts';
import { keyErasureIn, keyRecord } from './key-record.ts';
import { erasedBy, erasureRecord } from './requested-erasures.ts';

const id = 'ab'.repeat(32);
const versions = versionsBefore({ author: 'ann', topic: 'chat', key: 'k', hlc: 1n, origin: 'a'.repeat(32), seq: 0 });
const erasure = erasureRecord('ann', [{ id, topic: 'chat' }]);
const records = [
  ['ids', erasure],
  ['repetitions', { ...erasure, body: Buffer.from(`ff020000${id}`, 'hex') }],
  ['versions', versionsRecord(versions)],
  ['versions', versionsRecord({ ...versions, ofAnyAuthor: true })],
  ['keys', keyRecord('ann', { keys: [], erasedAtMs: 1 })],
];
const readers = {
  ids: (entry) => erasedBy(entry)[0],
  repetitions: repetitionsIn,
  versions: versionsIn,
  keys: keyErasureIn,
};
const kindsOf = (entry) => Object.keys(readers).filter((kind) => readers[kind](entry) !== undefined);

test('each record in the topic of the erasures is read as one kind only', () => {
  for (const [kind, record] of records) assert.deepEqual(kindsOf(record), [kind]);
});

test('an entry that only resembles such a record erases nothing', () => {
  for (const [kind, record] of records) {
    assert.deepEqual(kindsOf({ ...record, topic: 'chat' }), [], `${kind} in another topic`);
    assert.deepEqual(kindsOf({ ...record, body: Buffer.of(0, ...record.body.subarray(1)) }), [], `${kind} as text`);
    assert.deepEqual(kindsOf({ ...record, body: undefined }), [], `${kind} without a body`);
  }
});
