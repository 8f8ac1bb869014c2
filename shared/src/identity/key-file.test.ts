import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { systemClock } from '../ports/clock.ts';
import { IdentitySigner, IdentityVerifier } from './identity.ts';
import { fixedKey } from './identity-keys.fixture.ts';
import { identityKeyOf } from './identity-keys.ts';
import { KeyFile } from './key-file.ts';
import type { ActiveKeys } from './key-rotation.ts';

const [a = '', b = ''] = ['a', 'b'].map((letter) => letter.repeat(40));
const deadlineMs = 30_000;

async function opened(t: TestContext, rotateAfterMs: number) {
  const directory = await temporaryFolder();
  t.after(() => directory[Symbol.asyncDispose]());
  const path = join(directory.path, 'cluster.key');
  await writeFile(path, `${a}\n`);
  const { log, lines } = recordingLog();
  const file = await KeyFile.open({ path, rotateAfterMs, clock: systemClock, logger: log, pollMs: 20 });
  t.after(() => file.stop());
  return { path, file, lines };
}

test('after a change of the file, new passphrases first open, then seal, and old ones open until they expire', async (t) => {
  const { path, file, lines } = await opened(t, 300);
  const steps: ActiveKeys[] = [];
  file.onChange((keys) => steps.push(keys));
  await writeFile(path, `${b}\n`);
  await until(
    'the new one alone',
    () => file.activeKeys.opening.length === 1 && file.activeKeys.sealing === b,
    deadlineMs,
  );
  assert.deepEqual(steps, [
    { sealing: a, opening: [a, b] },
    { sealing: b, opening: [b, a] },
    { sealing: b, opening: [b] },
  ]);
  assert.ok(
    lines.every((line) => !line.includes(a) && !line.includes(b)),
    'a passphrase is in the log',
  );
});

test('identity headers are signed with the old key until the new one seals, and rejected once the old key has expired', async (t) => {
  const { path, file } = await opened(t, 300);
  const keys = file.identityKeys('node-identity');
  const signer = new IdentitySigner(keys, 'node', systemClock);
  const verifier = new IdentityVerifier(keys, 'node', systemClock);
  const ada = { subject: 'ada', scopes: [] };
  const old = new IdentitySigner(fixedKey(identityKeyOf(a, 'node-identity')), 'node', systemClock);
  await writeFile(path, `${b}\n`);
  await until(
    'the old key is refused',
    () => {
      assert.deepEqual(verifier.verify(signer.sign(ada)), ada);
      return refuses(() => verifier.verify(old.sign(ada)));
    },
    deadlineMs,
  );
  assert.deepEqual(keys, fixedKey(identityKeyOf(b, 'node-identity')));
});

test('an invalid or missing file changes nothing, and the reason is logged without the passphrases', async (t) => {
  const { path, file, lines } = await opened(t, 300);
  file.onChange(() => assert.fail('the keys changed'));
  await writeFile(path, `${b}\nshort\n`);
  await until('the reason', () => lines.some((line) => line.includes('passphrase 2 has 5 characters')), deadlineMs);
  await rm(path);
  await until('the reason', () => lines.some((line) => line.includes('ENOENT')), deadlineMs);
  assert.deepEqual(file.activeKeys, { sealing: a, opening: [a] });
  assert.ok(lines.every((line) => !line.includes(b)));
});

test('a truncated passphrase changes nothing', async (t) => {
  const { path, file, lines } = await opened(t, 300_000);
  await writeFile(path, a.slice(0, 36));
  await file.reload();
  assert.deepEqual(file.activeKeys, { sealing: a, opening: [a] });
  assert.ok(lines.some((line) => line.includes('seems to be truncated')));
});

test('reload reads the file immediately', async (t) => {
  const { path, file } = await opened(t, 300_000);
  await writeFile(path, `${a}\n${b}\n`);
  await file.reload();
  assert.deepEqual(file.activeKeys, { sealing: a, opening: [a, b] });
});

test('a process does not start if the key file is missing or contains no passphrase', async (t) => {
  const { path } = await opened(t, 300);
  const { log } = recordingLog();
  const open = (at: string): Promise<KeyFile> =>
    KeyFile.open({ path: at, rotateAfterMs: 300, clock: systemClock, logger: log });
  await assert.rejects(open(`${path}.absent`), {
    message: `The key file ${path}.absent does not exist: copy it from another process of the cluster; for a new cluster, \`openssl rand -hex 32\` prints one.`,
  });
  await writeFile(path, '\n');
  await assert.rejects(open(path), { code: 'CONFIG_INVALID' });
});

function refuses(verify: () => unknown): boolean {
  try {
    verify();
    return false;
  } catch {
    return true;
  }
}
