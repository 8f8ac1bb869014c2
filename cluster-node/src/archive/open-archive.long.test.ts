import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startSecureNatsServer } from '@grapevine/test/fixtures/servers/secure-nats-server.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { openArchive } from './open-archive.ts';

test('uses certificates and a credentials file', async () => {
  await using directory = await temporaryFolder();
  const { server, ...files } = await startSecureNatsServer(directory.path);
  await using _ = server;
  const archive = await openArchive({ servers: [server.address], bucket: 'test', replicas: 1, ...files }, 'test');
  await archive.put('a', Uint8Array.of(1), undefined);
  assert.deepEqual((await archive.get('a')).bytes, Uint8Array.of(1));
  await archive.close();
});
