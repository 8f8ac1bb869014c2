import assert from 'node:assert/strict';
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { test } from 'node:test';
import { parsePassphrases } from '@grapevine/shared/identity/passphrases.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { decodeProtectedHeader, importJWK, jwtVerify } from 'jose';
import { signToken } from '../tokens/sign-token.ts';
import { readTokenKey, tokenAlgorithms } from '../tokens/token-keys.ts';
import { makeMissingSecrets } from './secrets.ts';

test('the first start creates all keys, readable only by their owner; later starts keep them', async () => {
  await using directory = await temporaryFolder();
  const dir = `${directory.path}/secrets`;
  await makeMissingSecrets(dir, systemRandom);
  const names = (await readdir(dir)).sort();
  assert.deepEqual(names, ['api-keys.json', 'cluster.key', 'edge.key', 'jwks.json', 'revoked.json', 'token-key.json']);
  assert.equal((await stat(dir)).mode & 0o777, 0o700);
  for (const name of names) assert.equal((await stat(`${dir}/${name}`)).mode & 0o777, 0o600, name);
  for (const name of ['cluster.key', 'edge.key']) {
    assert.equal(parsePassphrases(await readFile(`${dir}/${name}`, 'utf8'), name).length, 1);
  }

  const read = (): Promise<string[]> => Promise.all(names.map((name) => readFile(`${dir}/${name}`, 'utf8')));
  const before = await read();
  await makeMissingSecrets(dir, systemRandom);
  assert.deepEqual(await read(), before);

  await rm(`${dir}/edge.key`);
  await makeMissingSecrets(dir, systemRandom);
  const after = await read();
  assert.deepEqual(after.filter((text, i) => text === before[i]).length, 5);
});

test('tokens of both algorithms are valid for the key set, and have the requested claims', async () => {
  await using directory = await temporaryFolder();
  await makeMissingSecrets(directory.path, systemRandom);
  const keySet = JSON.parse(await readFile(`${directory.path}/jwks.json`, 'utf8'));
  assert.ok(
    keySet.keys.every((key: { d?: unknown }) => key.d === undefined),
    'the key set does not contain the private key',
  );
  const clock = new ManualClock();
  for (const alg of tokenAlgorithms) {
    const token = await signToken(
      { subject: 'ada', scopes: ['messages:read', 'cluster:read'], ttlSeconds: 60, issuer: 'i', audience: 'a' },
      alg,
      await readTokenKey(directory.path, alg),
      clock,
      systemRandom,
    );
    const key = keySet.keys.find(({ kid }: { kid: string }) => kid === decodeProtectedHeader(token).kid);
    assert.equal(key.alg, alg);
    const { payload } = await jwtVerify(token, await importJWK(key), {
      algorithms: [alg],
      issuer: 'i',
      audience: 'a',
      currentDate: new Date(clock.wallMs()),
    });
    assert.equal(payload.sub, 'ada');
    assert.equal(payload['scope'], 'messages:read cluster:read');
    assert.equal(payload.exp, Math.floor(clock.wallMs() / 1_000) + 60);
  }
});

test('without keys, the error says how to create them', async () => {
  await using directory = await temporaryFolder();
  await assert.rejects(
    readTokenKey(directory.path, 'EdDSA'),
    /cannot read the signing key .*create keys with `grapevine up`/,
  );
});
