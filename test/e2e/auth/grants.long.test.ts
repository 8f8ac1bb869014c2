/** Users of a sign-in provider get topics of their own from the gateway's configuration alone. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, topicSegment } from '@grapevine/client/connect.ts';
import { SignJWT } from 'jose';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../cluster.ts';

test('users with awkward names reach their own topics and the rooms in their token, and no others', async () => {
  await using resources = new AsyncDisposableStack();
  const { path } = resources.use(await temporaryFolder());
  const secret = randomBytes(32);
  const [jwksFile, config] = [join(path, 'sso.json'), join(path, 'grapevine.yaml')];
  await writeFile(
    jwksFile,
    JSON.stringify({ keys: [{ kty: 'oct', alg: 'HS256', kid: 'k', k: secret.toString('base64url') }] }),
  );
  const everyone = ['messages:read:users/{sub}/*', 'messages:post:users/{sub}/*', 'messages:post:rooms/{rooms}'];
  const sso = { issuer: 'https://sso.example', audience: 'chat', jwksFile, claims: { everyone } };
  await writeFile(config, JSON.stringify({ gateway: { auth: { issuers: { sso } } } }));
  const cluster = resources.adopt(
    await startCluster({ dataDir: join(path, 'data'), single: true, nodes: 1, config }),
    stopCluster,
  );

  const names = ['*', 'a', 'a/b', 'ab', 'auth0|1'];
  const inboxOf = (name: string): string => `users/${topicSegment(`sso:${name}`)}/inbox`;
  const users = names.map((sub) => {
    const jwt = new SignJWT({ iss: sso.issuer, aud: 'chat', sub, rooms: ['R&D *'] }).setExpirationTime('1 hour');
    return {
      sub,
      client: connect({
        url: cluster.gateway,
        token: () => jwt.setProtectedHeader({ alg: 'HS256', kid: 'k' }).sign(secret),
      }),
    };
  });
  for (const { sub, client } of users) await client.publish(inboxOf(sub), 'note');
  for (const { sub, client } of users) {
    for (const name of names) {
      const authors = (await client.messages(inboxOf(name))).messages.map(({ author }) => author);
      assert.deepEqual(authors, name === sub ? [`sso:${sub}`] : [], `${sub} reads the inbox of ${name}`);
    }
  }
  const [{ client }] = users;
  await client.publish(`rooms/${topicSegment('R&D *')}`, 'hello');
  for (const topic of ['rooms/lobby', inboxOf('a')])
    await assert.rejects(client.publish(topic, 'hello'), { code: 'FORBIDDEN' });
});
