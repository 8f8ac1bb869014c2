import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { NatsServer } from '@grapevine/test/fixtures/servers/nats-server.ts';
import { startSecureNatsServer } from '@grapevine/test/fixtures/servers/secure-nats-server.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { connectToNats } from './nats-connection.ts';

test('uses certificates and a credentials file', async () => {
  await using directory = await temporaryFolder();
  const { server, ...files } = await startSecureNatsServer(directory.path);
  await using _ = server;
  const connection = await connectToNats({ servers: [server.url], ...files });
  assert.equal(connection.info.tls_required, true);
  await connection.close();
  await assert.rejects(connectToNats({ servers: [`tls://${server.address}`] }), /certificate/);
});

test('a lost connection is closed, and the next one has the current password', async () => {
  await using directory = await temporaryFolder();
  const [users, passwordFile] = [join(directory.path, 'users.conf'), join(directory.path, 'password')];
  const setPassword = async (password: string): Promise<void> => {
    await writeFile(users, `authorization { users: [{ user: team, password: ${password} }] }`);
    await writeFile(passwordFile, password);
  };
  await setPassword('first');
  // Such paths are relative to the server's own directory, which is beside this one.
  await using server = await NatsServer.start(`include "../${basename(directory.path)}/users.conf"`);
  const config = { servers: [server.url], user: 'team', passwordFile };
  const connection = await connectToNats(config);
  await setPassword('second');
  await server.kill();
  await server.restart();
  await until('it is closed', () => connection.isClosed());
  await (await connectToNats(config)).close();
});

test('tls:// refuses a server that offers no TLS', async () => {
  await using server = await NatsServer.start();
  for (const scheme of ['tls', 'TLS']) {
    const connecting = connectToNats({ servers: [`${scheme}://${server.address}`] }).then((one) => one.close());
    await assert.rejects(connecting, /does not support 'tls'/);
  }
});

test('a user or a token in the URL is used', async () => {
  const cases = [
    ['user: "a@b", password: hush', 'a%40b', { password: 'hush' }],
    ['token: hush', 'hush', {}],
  ];
  for (const [authorization, name, more] of cases) {
    await using server = await NatsServer.start(`authorization { ${authorization} }`);
    const connection = await connectToNats({ servers: [`nats://${name}@${server.address}`], ...more });
    assert.equal(connection.isClosed(), false);
    await connection.close();
  }
});
