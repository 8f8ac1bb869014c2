import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { brotliDecompressSync } from 'node:zlib';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import { filesWith } from '@grapevine/test/e2e/messaging/erasure/texts-in-files.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { pino } from 'pino';
import { fsck } from '../integrity/fsck/fsck.ts';
import { rebuildDirectory } from '../integrity/fsck/rebuild-directory.ts';
import { openNodeStore } from '../node/open-node-store.ts';
import { tipsOver } from '../replication/core/commits/origin.fixture.ts';
import { signSegment } from '../replication/core/commits/sign-segment.ts';
import { blockBytes, journalNames } from '../store/journal/journal-format.ts';
import { readUnsigned, unsignedLocation } from '../store/old-formats/unsigned-record.ts';
import { signLastCommit } from './unsigned-commit.ts';

const earlier = [{ body: 'earlier' }];
const last = [
  { topic: 'jobs', body: 'the last text', key: 'k', idempotencyKey: 'once', headers: { a: 'ü' } },
  { topic: queuesTopic, body: Uint8Array.of(1, 2) },
];

/**
 * The files that release 0.2.0 had written when it acknowledged `earlier` and `last`, and the segments that it
 * reported.
 */
const golden = JSON.parse(readFileSync(new URL('../../../test/golden/unsigned-commit.json', import.meta.url), 'utf8'));
const unpack = (text) => brotliDecompressSync(Buffer.from(text, 'base64'));

/** Returns the data directory of a node of release 0.2.0 that has crashed. */
async function crashed(t) {
  const root = await temporaryFolder();
  t.after(() => root[Symbol.asyncDispose]());
  const directory = join(root.path, 'crashed');
  mkdirSync(join(directory, 'db'), { recursive: true });
  for (const [name, text] of Object.entries(golden.files)) writeFileSync(join(directory, name), unpack(text));
  writeFileSync(
    join(directory, 'origin.key'),
    `${hash('sha256', 'own')}
`,
  );
  return { directory, origin: new OriginLog('own'), segments: golden.segments.map((hex) => Uint8Array.fromHex(hex)) };
}

/** Starts on the directory, and returns the stored segments and what was logged. */
async function start(directory, origin, before = async (_log) => {}) {
  const errors = [];
  const store = await openNodeStore(directory);
  assert.equal(store.log.heads()[0]?.size, 1, 'the last commit is unsigned');
  await before(store.log);
  await signLastCommit(store.log, directory, pino({}, { write: (line) => errors.push(JSON.parse(line)) }));
  assert.deepEqual(readUnsigned(store.log.flushed), []);
  const segments = store.log.segmentsFrom(origin.id, 0, 1e6).map((bytes) => new Uint8Array(bytes));
  await store.close();
  assert.deepEqual((await fsck(directory)).problems, []);
  return { segments, errors };
}

const corrupt = (log) => log.maintain((batch) => batch.put('meta', unsignedLocation.key, Uint8Array.of(1)));

const linesOf = (file) =>
  readFileSync(file, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line));

const preparations = {
  'a crash': () => {},
  'a crash and a renamed key': (directory) => renameSync(join(directory, 'origin.key'), join(directory, 'old key')),
  'a crash, beside a file that cannot be read': (directory) => symlinkSync('loop', join(directory, 'loop')),
  'a crash and a rebuild': (directory) => rebuildDirectory(directory, () => {}),
  'another crash during the start': async (directory) => (await openNodeStore(directory)).close(),
};
for (const [name, prepare] of Object.entries(preparations)) {
  test(`after ${name}, the last commit gets the bytes with which it was acknowledged`, async (t) => {
    const { directory, origin, segments } = await crashed(t);
    await prepare(directory);
    assert.deepEqual(await start(directory, origin), { segments, errors: [] });
    assert.equal(existsSync(join(directory, 'set-aside')), false);
  });
}

test('if the power fails while the next commit is written, whichever of its sectors is missing', async (t) => {
  const { directory: whole, origin, segments } = await crashed(t);
  const journal = unpack(golden.journalWithNextCommit);
  const end = journal.lastIndexOf('not acknowledged');
  const sectorBytes = 512;
  for (let at = end - (end % blockBytes); at < end; at += sectorBytes) {
    const directory = `${whole}-${at}`;
    cpSync(whole, directory, { recursive: true });
    writeFileSync(join(directory, journalNames[0]), Buffer.from(journal).fill(0, at, at + sectorBytes));
    assert.deepEqual(await start(directory, origin), { segments, errors: [] }, `byte ${at}`);
  }
});

test('fsck counts the unsigned entries, and reports if they are corrupted', async (t) => {
  const { directory } = await crashed(t);
  const { origins, unsigned, problems } = await fsck(directory);
  assert.deepEqual([origins[0]?.size, unsigned, problems], [1, 2, []]);
  const store = await openNodeStore(directory);
  await corrupt(store.log);
  await store.close();
  assert.match((await fsck(directory)).problems.join(), /^Last commit: Unsigned segment/);
});

test('a commit that is in the log already is not repeated', async (t) => {
  const { directory, origin, segments } = await crashed(t);
  const sign = (log) => log.commit([signSegment(readUnsigned(log.flushed), origin.signer, tipsOver(log))]);
  assert.deepEqual(await start(directory, origin, sign), { segments, errors: [] });
});

test('without the key, its messages are set aside with their ids', async (t) => {
  const { directory, origin, segments } = await crashed(t);
  rmSync(join(directory, 'origin.key'));
  const started = await start(directory, origin);
  assert.deepEqual(started.segments, segments.slice(0, 1));
  const [{ reason, file }] = started.errors;
  assert.match(reason, /key of its origin/);
  const again = new OriginLog('own');
  again.segment(earlier);
  const id = toHex(again.segment(last).leafHashes.subarray(0, 32));
  assert.deepEqual(
    linesOf(file).map((line) => [line.id, line.body, line.idempotencyKey]),
    [[id, 'the last text', 'once']],
  );
});

test('while the key may be in a file that cannot be read, the start fails and changes nothing', async (t) => {
  const { directory } = await crashed(t);
  rmSync(join(directory, 'origin.key'));
  symlinkSync('origin.key', join(directory, 'origin.key'));
  const store = await openNodeStore(directory);
  await assert.rejects(signLastCommit(store.log, directory, pino({ enabled: false })), { code: 'DATA_DIR_UNUSABLE' });
  assert.equal(readUnsigned(store.log.flushed).length, 2);
  await store.close();
});

test('if an earlier release has continued the log, its messages are set aside', async (t) => {
  const { directory, origin } = await crashed(t);
  const other = new OriginLog('own');
  other.segment(earlier);
  const continued = other.segment([{}, {}, {}]);
  const { segments, errors } = await start(directory, origin, (log) => log.commit([continued]));
  assert.deepEqual(segments[1], continued.segment.bytes);
  assert.deepEqual(readdirSync(join(directory, 'set-aside')), [`${origin.id}-1-unsigned.jsonl`]);
  assert.equal(linesOf(errors[0].file)[0].body, 'the last text');
});

test('an unsigned segment that is corrupted does not prevent the start', async (t) => {
  const { directory, origin, segments } = await crashed(t);
  const started = await start(directory, origin, corrupt);
  assert.deepEqual(started.segments, segments.slice(0, 1));
  assert.match(started.errors[0].msg, /corrupted/);
});

test('wiping the files leaves nothing of the unsigned segment', async (t) => {
  const { directory } = await crashed(t);
  const store = await openNodeStore(directory);
  // Keys between the keys of the journal and the unsigned segment, so that transfers do not change its page.
  await store.log.maintain((batch) => {
    for (let i = 0; i < 200; i++) batch.put('meta', Buffer.from(`t${i}`), new Uint8Array(100));
  });
  await store.wipe([], t.signal);
  await store.log.maintain((batch) => batch.delete('meta', unsignedLocation.key));
  await store.wipe([], t.signal);
  await store.close();
  assert.deepEqual(await filesWith(directory, 'the last text'), []);
});
