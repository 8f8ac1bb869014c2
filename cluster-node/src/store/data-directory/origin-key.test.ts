import assert from 'node:assert/strict';
import fs, { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { signerFromKey } from '../../network/crypto/ed25519.ts';
import { diskDirectory } from './disk-directory.ts';
import { readOrCreateOriginKey, retireOriginKey } from './origin-key.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-key-'));
after(() => rmSync(root, { recursive: true }));

describe('the key of an origin', () => {
  test('is created at the first start, readable only by its owner, and never changes', () => {
    const directory = join(root, 'a');
    const secret = readOrCreateOriginKey(diskDirectory(directory), systemRandom);
    assert.equal(toHex(readOrCreateOriginKey(diskDirectory(directory), systemRandom)), toHex(secret));
    assert.equal(statSync(join(directory, 'origin.key')).mode & 0o777, 0o600);
    assert.deepEqual(readdirSync(directory), ['origin.key']);
    assert.match(signerFromKey(secret).origin, /^[0-9a-f]{32}$/);
    assert.notEqual(toHex(readOrCreateOriginKey(diskDirectory(join(root, 'b')), systemRandom)), toHex(secret));
  });

  test('is renamed when it is retired, and never used again', () => {
    const directory = join(root, 'retired');
    const secret = readOrCreateOriginKey(diskDirectory(directory), systemRandom);
    const { origin } = signerFromKey(secret);
    retireOriginKey(diskDirectory(directory), origin);
    assert.deepEqual(readdirSync(directory), [`retired-${origin}.key`]);
    assert.notEqual(toHex(readOrCreateOriginKey(diskDirectory(directory), systemRandom)), toHex(secret));
    assert.equal(readFileSync(join(directory, `retired-${origin}.key`), 'latin1'), `${toHex(secret)}\n`);
  });

  test('is created again if the first attempt was interrupted', () => {
    const directory = mkdtempSync(join(root, 'c'));
    writeFileSync(join(directory, 'origin.key.new'), 'half a k');
    const secret = readOrCreateOriginKey(diskDirectory(directory), systemRandom);
    assert.equal(secret.length, 32);
    assert.equal(toHex(readOrCreateOriginKey(diskDirectory(directory), systemRandom)), toHex(secret));
  });

  test('leaves no file open when the disk is full, because the start repeats the attempt', (t) => {
    t.mock.method(fs, 'fsyncSync', () => {
      throw new Error('no space left on device');
    });
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });
    const before = readdirSync('/dev/fd').length;
    assert.throws(() => readOrCreateOriginKey(diskDirectory(join(root, 'full')), systemRandom), { code: 'DISK_FULL' });
    assert.equal(readdirSync('/dev/fd').length, before);
  });

  test('is reported as corrupted if invalid, and never silently replaced', () => {
    const directory = mkdtempSync(join(root, 'd'));
    for (const content of ['', 'x', 'ab'.repeat(31), `${'AB'.repeat(32)}\n`, `${'ab'.repeat(32)}\n\n`]) {
      writeFileSync(join(directory, 'origin.key'), content);
      assert.throws(
        () => readOrCreateOriginKey(diskDirectory(directory), systemRandom),
        (error) => error instanceof GrapevineError && error.code === 'DATA_DAMAGED',
      );
    }
  });

  test('fails with the path if its directory cannot be used', () => {
    const file = join(root, 'file');
    writeFileSync(file, '');
    assert.throws(
      () => readOrCreateOriginKey(diskDirectory(join(file, 'folder')), systemRandom),
      (error) => error instanceof GrapevineError && error.code === 'DATA_DIR_UNUSABLE' && error.message.includes(file),
    );
  });
});
