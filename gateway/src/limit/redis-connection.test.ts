import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { createServer } from 'node:tls';
import { redisOptions } from '@grapevine/shared/redis/redis-server.ts';
import { createClient } from '@redis/client';

test('a connection with TLS names its host, by which a proxy chooses the server', async (t) => {
  const names: string[] = [];
  const SNICallback = (name, done) => {
    names.push(name);
    done(new Error('there is no certificate'));
  };
  const server = createServer({ SNICallback }).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  for (const host of ['127.0.0.1', 'localhost']) {
    const url = `rediss://${host}:${server.address().port}`;
    const client = createClient(await redisOptions({ url }, { connectMs: 60_000, pingMs: 60_000, maxCommands: 10 }));
    await assert.rejects(client.on('error', () => {}).connect());
  }
  assert.deepEqual(names, ['localhost']);
});
