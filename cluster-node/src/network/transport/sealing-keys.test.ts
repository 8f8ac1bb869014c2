import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { keyRingOf } from '../wire/key-ring.fixture.ts';
import { clusterKeyOf } from '../wire/key-ring.ts';
import { Opener, Sealer } from '../wire/seal.ts';
import { sealWithKeys } from './sealing-keys.ts';

const [a = '', b = ''] = ['a', 'b'].map((letter) => letter.repeat(40));
const [origin, peer] = ['0a'.repeat(16), '0b'.repeat(16)] as const;

test('datagrams are sealed and opened during a change of keys, and refused with the old key afterwards', async (t) => {
  await using directory = await temporaryFolder();
  const path = join(directory.path, 'cluster.key');
  await writeFile(path, `${a}\n`);
  const { log } = recordingLog();
  const keys = await KeyFile.open({ path, rotateAfterMs: 500, clock: systemClock, logger: log, pollMs: 20 });
  t.after(() => keys.stop());
  const { sealer, opener } = await sealWithKeys({ keys, origin, bootEpoch: 1, logger: log });
  const [ofA, ofB] = await Promise.all([a, b].map(clusterKeyOf));
  assert.ok(ofA !== undefined && ofB !== undefined);
  const [peerWithA, peerWithB] = [ofA, ofB].map((key) => new Sealer({ key, sender: peer, bootEpoch: 1 }));
  const reader = new Opener(keyRingOf([ofA.secret, ofB.secret]), peer);
  const message = Uint8Array.of(1, 2, 3);
  const isOpened = (datagram: Uint8Array | undefined): boolean => typeof opener.open(datagram ?? message) !== 'string';

  await writeFile(path, `${b}\n`);
  const used = new Set<string>();
  let counter = 0;
  await until(
    'the old key is refused',
    () => {
      const datagram = sealer.seal(message);
      assert.deepEqual(reader.open(datagram), { sender: origin, plaintext: message }, `datagram ${counter++}`);
      used.add(datagram.subarray(1, 5).toHex());
      return !isOpened(peerWithA?.seal(message));
    },
    30_000,
  );
  assert.deepEqual(used, new Set([ofA.id, ofB.id]));
  assert.ok(isOpened(new Sealer({ key: ofB, sender: peer, bootEpoch: 2 }).seal(message)));
  assert.equal(opener.open(peerWithB?.seal(message) ?? message), 'stale-epoch');
});

test('a change of keys while the first ones are derived is followed', async (t) => {
  await using directory = await temporaryFolder();
  const path = join(directory.path, 'cluster.key');
  await writeFile(path, `${a}\n`);
  const { log } = recordingLog();
  const file = await KeyFile.open({ path, rotateAfterMs: 0, clock: systemClock, logger: log });
  t.after(() => file.stop());
  const sealing = sealWithKeys({ keys: file, origin, bootEpoch: 1, logger: log });
  const changed = { sealing: b, opening: [b] };
  t.mock.getter(file, 'activeKeys', () => changed);
  const { sealer } = await sealing;
  assert.equal(sealer.seal(Uint8Array.of(1)).subarray(1, 5).toHex(), (await clusterKeyOf(b)).id);
});
