import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'node:test';
import type { OriginRepair } from '@grapevine/shared/contracts/cluster/repair.ts';
import type { Member } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog, startHlc, type TestMessage } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { keyOwner } from '../../../../test/fixtures/key-owner.ts';
import { localBodies } from '../../archive/bodies.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { FrameDecoder } from '../../network/wire/segment-frames.ts';
import { readAgeCursor, writeAgeCursor } from '../../retention/progress.ts';
import { diskDirectory } from '../../store/data-directory/disk-directory.ts';
import type { Table } from '../../store/key-value.ts';
import { everything, seqKey } from '../../store/keys.ts';
import type { CheckedSegment, Maintenance } from '../../store/log-store.ts';
import { entryIn, segmentAt } from '../../store/stored-log.ts';
import { versionsRecord } from '../../views/erasure/erased-versions.ts';
import { erasureRecord } from '../../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { revocationRecord } from '../../views/records/revocation-record.ts';
import { schemaRecord } from '../../views/records/schema-record.ts';
import { keyOfTopic } from '../../views/state-records.ts';
import { segmentsOf } from '../corruption/scrubber.fixture.ts';
import { checkData } from '../fsck/fsck.ts';
import { Problems } from '../fsck/problems.ts';
import { type AdoptParts, AdoptRun } from './adopt-run.ts';
import { createForkWatch, historyOf } from './fork-watch.fixture.ts';

const peer: Member = {
  name: 'node-2',
  origin: 'b'.repeat(32),
  http: 'http://127.0.0.1:9',
  udp: '127.0.0.1:9',
  state: 'alive',
  bootEpoch: 1,
  incarnation: 0,
  heartbeat: 1,
  messages: 0,
  versions: { lowest: 1, highest: 1 },
};
const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
const logTables: readonly Table[] = ['segments', 'tiles', 'heads', 'topics', 'postings', 'hidden'];
/** So large that cutting the log takes several steps. */
const large = 'x'.repeat(100_000);

/** The log of `alice` after a restored backup: five common entries, then `further`. */
function branch(...further: readonly (readonly TestMessage[])[]): CheckedSegment[] {
  const alice = new OriginLog('alice');
  const common = [alice.segment([{}, { topic: 'old' }]), alice.segment([{ idempotencyKey: 'common' }, {}, {}])];
  return [...common, ...further.map((messages) => alice.segment(messages))];
}

const alice = new OriginLog('alice').id;
const own = branch(
  [{ idempotencyKey: 'k' }, { topic: 'mine-alone' }],
  [{ body: large }],
  [{ body: large }],
  [{ erased: true }, { idempotencyKey: 'common', body: 'again' }],
);
const others = branch([{ body: 'three' }], [{ body: 'four', idempotencyKey: 'new' }, { topic: 'theirs' }], [{}]);
/** Later than the message with the same key in `own`, and therefore hidden as its duplicate. */
const bob = new OriginLog('bob', startHlc + 10_000n).segment([{ idempotencyKey: 'k' }, {}]);

async function storeWith(segments: readonly CheckedSegment[]): Promise<MemoryLogStore> {
  const store = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of segments) await store.log.commit([segment]);
  return store;
}

function contents(store: MemoryLogStore, tables = logTables): unknown {
  return tables.map((table) => [...store.disk.range(table, everything)].map((pair) => pair.map((one) => one.toHex())));
}

function fsck(store: MemoryLogStore): string[] {
  const problems = new Problems();
  checkData(store.disk, checks, problems);
  return problems.list();
}

describe('adopting the other branch of a forked log', () => {
  let directory: string;
  let store: MemoryLogStore;
  let other: MemoryLogStore;
  let calls: string[];
  /** The log that the node writes now. */
  let successor: OriginLog;

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'grapevine-adopt-'));
    [store, other] = [await storeWith([...own, bob]), await storeWith([...others, bob])];
    calls = [];
    successor = new OriginLog('successor', startHlc + 20_000n);
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  async function adopt(changes: Partial<AdoptParts> = {}, dryRun = false): Promise<OriginRepair[]> {
    const watch = createForkWatch(store.log, { members: () => [peer] }, () => historyOf(other.log));
    const parts: AdoptParts = {
      store: store.log,
      bodies: localBodies,
      checks,
      source: segmentsOf(other.log),
      compareWith: () => watch.compareWith(peer),
      overcome: (origin, seq) => watch.overcome(origin, seq),
      holder: {
        hold: (origin) => void calls.push(`hold ${origin}`),
        release: (origin) => void calls.push(`release ${origin}`),
      },
      directory: diskDirectory(directory),
      ownOrigin: successor.id,
      write: (record) => store.log.commit([successor.segment([record])]),
      clock: systemClock,
      logger: createLogger({ name: 'test', level: 'silent' }),
      ...changes,
    };
    const run = new AdoptRun(parts, { adopt: peer.name, dryRun }, new AbortController().signal);
    await run.run();
    assert.equal(run.complete, true);
    const open = watch.list().filter(({ endedMs }) => endedMs === null).length;
    const report = run.report();
    assert.equal(open, report.filter(({ state }) => state === 'forked').length, 'open forks');
    return report;
  }

  /** Everything in the directories, oldest first. */
  function kept(): { segments: Uint8Array[]; messages: { seq: number; idempotencyKey: string | null }[] } {
    const all = readdirSync(join(directory, 'set-aside')).sort();
    const files = (name: string): Buffer[] => all.map((one) => readFileSync(join(directory, 'set-aside', one, name)));
    const lines = files('messages.jsonl').flatMap((text) => text.toString().split('\n').slice(0, -1));
    return {
      segments: files('segments').flatMap((bytes) => new FrameDecoder().push(bytes)),
      messages: lines.map((line) => JSON.parse(line)),
    };
  }

  it('leaves logs and views as if only the adopted branch had existed, and keeps the other in a directory', async () => {
    await store.log.maintain((batch, indexes) => {
      writeAgeCursor(batch, 60, alice, 9);
      indexes.flush(batch);
    });
    const [report] = await adopt();
    assert.deepEqual([report?.state, report?.size, report?.left], ['adopted', 6, []]);
    assert.deepEqual(calls, [`hold ${alice}`, `release ${alice}`]);
    const { peer: from, folder: where = '', firstSeq, endSeq, messages = [] } = report?.setAside ?? {};
    assert.deepEqual([from, firstSeq, endSeq], ['node-2', 5, 11]);
    assert.deepEqual(
      messages.map(({ seq, topic }) => [seq, topic]),
      [5, 6, 7, 8, 10].map((seq) => [seq, seq === 6 ? 'mine-alone' : 'news']),
    );
    const { segments, messages: listed } = kept();
    assert.deepEqual(
      segments,
      own.slice(2).map(({ segment }) => segment.bytes),
    );
    assert.deepEqual(
      listed.map(({ seq, idempotencyKey }) => [seq, idempotencyKey]),
      [5, 6, 7, 8, 10].map((seq) => [seq, { 5: 'k', 10: 'common' }[seq] ?? null]),
    );
    const evidence = JSON.parse(readFileSync(join(directory, where, 'fork.json'), 'utf8'));
    assert.deepEqual([evidence.origin, evidence.seq, evidence.peer], [alice, 5, 'node-2']);
    assert.equal(readAgeCursor(store.disk, 60, alice), 5, 'retention checks the new entries');
    assert.deepEqual(fsck(store), []);
    // The rest of the branch arrives by gossip, also after a crash.
    store = await store.crash();
    for (const segment of others.slice(3)) await store.log.commit([segment]);
    assert.deepEqual(contents(store), contents(other));
    store = await store.crash();
    assert.deepEqual(fsck(store), []);
    for (const { segment, leafHashes } of others) {
      const id = leafHashes.subarray(0, 32).toHex();
      assert.equal(store.log.views.message(id)?.entry.seq, segment.firstSeq);
    }
    assert.equal(keyOwner(store.log.views, 'ann', 'k')?.entry.origin, bob.segment.origin);
    assert.equal(keyOwner(store.log.views, 'ann', 'new')?.entry.seq, 6);
    assert.deepEqual(await adopt(), [], 'no fork is left');
  });

  it('works for branches that differ from the first entry on, or have other segment boundaries', async () => {
    const writer = (): OriginLog => new OriginLog('alice');
    const finer = writer();
    const coarser = writer();
    const cases = [
      [branch(), [writer().segment([{ body: 'other' }, {}, {}, {}])]],
      [
        [coarser.segment([{}, {}, {}, { body: 'one' }])],
        [finer.segment([{}]), finer.segment([{}, {}]), finer.segment([{ body: 'two' }])],
      ],
    ] as const;
    for (const [mine, theirs] of [...cases, ...cases.map(([a, b]) => [b, a] as const)]) {
      [store, other] = [await storeWith([...mine, bob]), await storeWith([...theirs, bob])];
      const [report] = await adopt();
      assert.equal(report?.state, 'adopted');
      for (const segment of theirs) {
        if (segment.segment.firstSeq >= (report?.size ?? 0)) await store.log.commit([segment]);
      }
      assert.deepEqual(contents(store), contents(other));
      assert.deepEqual(fsck(store), []);
    }
  });

  it('closes its files if the disk is full, because collecting an open one ends the process', async (t) => {
    const { open } = files;
    const full = () => Promise.reject(Object.assign(new Error('No space left'), { code: 'ENOSPC' }));
    const opened: files.FileHandle[] = [];
    let refused = '';
    const mocked = t.mock.method(files, 'open', async (path, ...rest) => {
      if (path.endsWith(refused)) return full();
      const file = await open(path, ...rest);
      opened.push(file);
      return Object.assign(file, path.endsWith('fork.json') ? { appendFile: full } : {});
    });
    t.after(() => {
      mocked.mock.restore();
      syncBuiltinESMExports();
    });
    syncBuiltinESMExports();
    for (refused of ['messages.jsonl', 'no file']) {
      const [report] = await adopt({ directory: diskDirectory(join(directory, refused)) });
      assert.equal(report?.state, 'forked');
    }
    assert.deepEqual(
      opened.map(({ fd }) => fd),
      [-1, -1, -1, -1],
    );
  });

  it('continues after a crash, and two directories together contain the whole branch that was set aside', async () => {
    let changes = 0;
    const crashing = <Result>(change: Maintenance<Result>): Promise<Result> => {
      changes += 1;
      // The first change waits for pending commits; the second change cuts.
      if (changes > 2) throw new Error('The process crashes.');
      return store.log.maintain(change);
    };
    await assert.rejects(adopt({ store: { flushed: store.log.flushed, maintain: crashing } }), /The process crashes/);
    store = await store.crash();
    const [head] = store.log.heads().filter(({ origin }) => origin === alice);
    assert.ok(head !== undefined && head.size > 5 && head.size < 11, `it has ${head?.size} entries`);
    assert.deepEqual(fsck(store), []);
    assert.equal((await adopt())[0]?.state, 'adopted');
    const all = new Set(kept().segments.map((bytes) => bytes.toHex()));
    assert.deepEqual(all, new Set(own.slice(2).map(({ segment }) => segment.bytes.toHex())));
    assert.deepEqual(fsck(store), []);
  });

  describe('with revocations and erasures in the rejected branch', () => {
    const secret = bob.leafHashes.subarray(32, 64).toHex();
    const before = { hlc: startHlc + 15_000n, origin: bob.segment.origin, seq: 9 };
    const ban = (id) => revocationRecord('ops', { kind: 'principal', id, issuedUntilMs: 2e12, expiresMs: 2e12 });
    const records = [
      ...Array.from({ length: 70 }, (_, i) => ban(`mallory-${i}`)),
      versionsRecord({ author: 'ops', ofAnyAuthor: true, key: keyOfTopic('news', 'address'), before }),
      erasureRecord('ops', [{ id: secret, topic: 'news' }]),
    ];
    const schema = schemaRecord('ops', { pattern: 'news', version: 1, schema: false });
    const protective = branch([{ body: large }], [{ body: large }], [...records, schema], [{ body: large }]);
    const rewritten = () =>
      Array.from({ length: successor.size }, (_, seq) => entryIn(segmentAt(store.disk, successor.id, seq), seq));
    const contentOf = ({ topic, author, body }) => [topic, author, body.toHex()];

    beforeEach(async () => {
      store = await storeWith([bob, ...protective]);
    });

    async function assertProtected() {
      store = await store.crash();
      assert.equal(new Set(store.log.revocations.current(0).map(({ id }) => id)).size, 70);
      assert.ok(store.log.erasures.has(secret));
    }

    it('writes them again, and nothing else', async () => {
      const [report] = await adopt();
      assert.deepEqual(report.setAside.rewritten, { revocations: 70, erasures: 1 });
      assert.deepEqual(rewritten().map(contentOf), records.map(contentOf));
      await assertProtected();
    });

    for (const crashAt of [1, 2, 3]) {
      it(`keeps them after a crash before change ${crashAt} of the log`, async () => {
        let changes = 0;
        const maintain = (change) => (++changes < crashAt ? store.log.maintain(change) : assert.fail('It crashes.'));
        await assert.rejects(adopt({ store: { flushed: store.log.flushed, maintain } }), /It crashes/);
        await assertProtected();
        assert.equal((await adopt())[0].state, 'adopted');
        await assertProtected();
      });
    }

    it('keeps the branch if they cannot be written', async () => {
      const held = contents(store);
      const [report] = await adopt({ write: () => Promise.reject(new GrapevineError('DISK_FULL', 'It is full.')) });
      assert.deepEqual([report.state, report.left[0].why], ['forked', 'It is full.']);
      assert.deepEqual(contents(store), held);
    });

    it('does not sign a corrupted one', async () => {
      const key = seqKey(alice, 7);
      const value = store.disk.get('segments', key);
      const at = Buffer.from(value).indexOf('mallory-3');
      await store.disk.write([{ table: 'segments', key, value: value.with(at, value[at] ^ 1) }]);
      assert.match((await adopt())[0].left[0].why, /does not match its hash: repair this log first/);
      assert.equal(successor.size, 0);
    });
  });

  it('changes nothing in a dry run, if the peer sends invalid segments, or if the log is its own', async () => {
    const before = contents(store);
    const lie = (bytes: Uint8Array): CopySource =>
      async function* () {
        yield { peer: 'node-2', bytes };
      };
    const forged = (others[2]?.segment.bytes ?? assert.fail()).with(120, 1);
    const third = new OriginLog('alice');
    third.segment([{ body: 'a third story' }, {}, {}, {}, {}]);
    const unrelated = third.segment([{ body: 'of another beginning' }]).segment.bytes;
    const [silent, unsigned, early, stray, garbage] = await Promise.all([
      adopt({
        source: async function* () {
          yield { peer: 'node-2', refusal: 'Node node-2 does not have this segment.' };
        },
      }),
      adopt({ source: lie(forged) }),
      adopt({ source: lie(others[3]?.segment.bytes ?? assert.fail()) }),
      adopt({ source: lie(unrelated) }),
      adopt({ source: lie(Uint8Array.of(1)) }),
    ]);
    const whyNot = (report: OriginRepair[]): string => report[0]?.left[0]?.why ?? '';
    assert.match(whyNot(silent), /does not have this segment/);
    for (const refused of [unsigned, early, stray, garbage]) assert.match(whyNot(refused), /sent an invalid segment/);
    assert.match(whyNot(await adopt({ ownOrigin: alice })), /moving to a new origin/);
    assert.match(whyNot(await adopt({}, true)), /^That of node-2 would replace this node’s own/);
    assert.deepEqual(contents(store), before);
    assert.throws(() => readdirSync(join(directory, 'set-aside')), { code: 'ENOENT' });
  });

  it('changes nothing if the branch cannot be read, or cannot be written to the directory', async () => {
    const before = contents(store);
    const [full] = await adopt({ directory: diskDirectory('/dev/null') });
    assert.match(full?.left[0]?.why ?? '', /ENOTDIR/);
    assert.deepEqual(contents(store), before);
    await store.disk.write([{ table: 'segments', key: seqKey(alice, 8), value: undefined }]);
    const corrupted = contents(store);
    const [report] = await adopt();
    assert.match(report?.left[0]?.why ?? '', /missing or in quarantine: repair this log first/);
    assert.deepEqual(contents(store), corrupted);
    assert.deepEqual(calls.slice(-2), [`hold ${alice}`, `release ${alice}`]);
  });
});
