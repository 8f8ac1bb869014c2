import { after } from 'node:test';
import { RedisServer } from '@grapevine/test/fixtures/servers/redis-server.ts';
import { createClient } from '@redis/client';
import { testConnectionFaults } from '../connection-faults.fixture.ts';
import { RedisSource } from './redis-source.ts';
import { RedisTarget } from './redis-target.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const redis = resources.adopt(await RedisServer.start(), (server) => server.stop());
const client = resources.adopt(await createClient({ url: redis.url }).connect(), (opened) => opened.destroy());
let count = 0;

testConnectionFaults(async () => {
  const key = `stream-${++count}`;
  return {
    address: `127.0.0.1:${redis.port}`,
    topic: key,
    openSource: (address, start) => RedisSource.open({ url: `redis://${address}`, key }, start, 1_000),
    openTarget: (address) => RedisTarget.open({ url: `redis://${address}`, key }, 3_000),
    add: (body) => client.xAdd(key, '*', { body }),
    bodies: async () => (await client.xRange(key, '-', '+')).map(({ message }) => message.body),
  };
});
