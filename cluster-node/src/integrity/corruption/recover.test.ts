import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { DataCorruption } from '../../store/corruption.ts';
import type { KeyValue, Table } from '../../store/key-value.ts';
import { everything, seqKey } from '../../store/keys.ts';
import { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { listQuarantined } from '../../store/quarantine.ts';
import { originsIn } from '../../store/stored-log.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { rebuild } from '../fsck/rebuild.ts';
import { readCorruptionHistory } from './corruption-history.ts';
import { recoverLogs } from './recover.ts';

const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
const alice = new OriginLog('alice');
const bob = new OriginLog('bob');
const segments = [alice, bob, alice, bob, alice].map((origin) =>
  origin.segment(Array.from({ length: 45 }, () => ({}))),
);

describe('log recovery at startup', () => {
  let sound: MemoryKeyValue;
  beforeEach(async () => {
    const store = await MemoryLogStore.open(nodeTreeHash);
    await store.log.commit(segments);
    sound = store.disk;
  });

  function contents(data: MemoryKeyValue): string[] {
    const dump = (table: Table) => [...data.range(table, everything)].map(([k, v]) => `${k.toHex()} ${v.toHex()}`);
    return (['heads', 'origins', 'segments', 'tiles', 'quarantine'] as const).flatMap(dump);
  }

  function pick(table: Table, random: SeededRandom): KeyValue {
    const pairs = [...sound.range(table, everything)];
    return pairs[random.below(pairs.length)] ?? assert.fail();
  }

  it('does not change sound logs', async () => {
    const before = contents(sound);
    assert.deepEqual(await recoverLogs(sound, checks, 0), []);
    assert.deepEqual(contents(sound), before);
  });

  it('restores a missing or corrupted head from the last segment', async () => {
    const random = new SeededRandom(1);
    const before = contents(sound);
    for (let round = 0; round < 30; round++) {
      const [key, value] = pick('heads', random);
      const bit = random.below(value.length * 8);
      const flipped = value.with(bit >>> 3, (value[bit >>> 3] ?? 0) ^ (1 << (bit & 7)));
      await sound.write([{ table: 'heads', key, value: round % 5 === 4 ? undefined : flipped }]);
      assert.deepEqual(await recoverLogs(sound, checks, 0), [key.toHex()], `bit ${bit}`);
      assert.deepEqual(contents(sound), before);
    }
  });

  it('rebuilds a tree that would give a wrong next root', async () => {
    const before = contents(sound);
    const tiles = [...sound.range('tiles', everything)];
    let recovered = 0;
    for (const [key, value] of tiles) {
      // The last node of a tile is one of the tree's peaks, unless the tile is full.
      await sound.write([{ table: 'tiles', key, value: value.with(-1, (value.at(-1) ?? 0) ^ 1) }]);
      recovered += (await recoverLogs(sound, checks, 0)).length;
      await sound.write([{ table: 'tiles', key, value }]);
      assert.deepEqual(contents(sound), before);
    }
    assert.ok(recovered >= 2);
  });

  it('adds what it has repaired to the history of corruption', async () => {
    await recoverLogs(sound, checks, 1);
    assert.deepEqual(readCorruptionHistory(sound), { records: 0, lastFoundMs: null });
    const [[head]] = sound.range('heads', everything);
    await sound.write([{ table: 'heads', key: head, value: undefined }]);
    await recoverLogs(sound, checks, 2.5);
    assert.deepEqual(readCorruptionHistory(sound), { records: 1, lastFoundMs: 2 });
    const [key, value] = [...sound.range('tiles', everything)].at(-1);
    await sound.write([{ table: 'tiles', key, value: value.with(-1, value.at(-1) ^ 1) }]);
    await recoverLogs(sound, checks, 3);
    assert.deepEqual(readCorruptionHistory(sound), { records: 2, lastFoundMs: 3 });
  });

  for (const table of ['heads', 'segments'] as const) {
    it(`does not take a corrupted key of ${table} for another log, nor does a rebuild`, async () => {
      const [[key, value]] = sound.range(table, everything);
      await sound.write([
        { table, key, value: undefined },
        { table, key: key.with(15, key[15] ^ 1), value },
      ]);
      const rebuilt = new MemoryKeyValue();
      await rebuild(sound, rebuilt, { checks, nowMs: 1, onProgress: () => undefined });
      await recoverLogs(sound, checks, 1);
      for (const data of [sound, rebuilt]) {
        const origins = [alice.id, bob.id].sort();
        assert.deepEqual([[...originsIn(data, 'heads')], [...originsIn(data, 'segments')]], [origins, origins]);
        const kept = Array.from(listQuarantined(data), ({ bytes }) => bytes.toHex()).filter((hex) => hex !== '');
        assert.deepEqual(kept, table === 'segments' ? [value.toHex()] : []);
        assert.notEqual(readCorruptionHistory(data).records, 0);
      }
    });
  }

  it('refuses to start if only the ordinal of a log and a corrupted head are left', async () => {
    const [[key, value]] = sound.range('heads', everything);
    const lost = Array.from(sound.range('segments', everything), ([key]) => ({ table: 'segments', key }));
    await sound.write([...lost, { table: 'heads', key, value: value.with(3, 9) }]);
    await assert.rejects(recoverLogs(sound, checks, 0), DataCorruption);
  });

  it('refuses to start if it cannot determine where a log ends', async () => {
    const [key, value] = [...sound.range('heads', everything)].find(([id]) => id.toHex() === alice.id) ?? assert.fail();
    await sound.write([
      { table: 'heads', key, value: value.with(3, 9) },
      { table: 'segments', key: seqKey(alice.id, 90), value: Uint8Array.of(1) },
    ]);
    await assert.rejects(recoverLogs(sound, checks, 0), (error) => {
      assert.ok(error instanceof DataCorruption);
      return /grapevine fsck/.test(error.message);
    });
  });
});
