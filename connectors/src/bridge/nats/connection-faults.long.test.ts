import { after } from 'node:test';
import { NatsServer } from '@grapevine/test/fixtures/servers/nats-server.ts';
import { jetstreamManager } from '@nats-io/jetstream';
import { testConnectionFaults } from '../connection-faults.fixture.ts';
import { JetStreamSource } from './jetstream-source.ts';
import { JetStreamTarget } from './jetstream-target.ts';

const timeoutMs = 1_000;
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const nats = resources.use(await NatsServer.start());
const manager = await jetstreamManager(resources.adopt(await nats.connect(), (connection) => connection.close()));
let count = 0;

testConnectionFaults(async () => {
  const name = `stream-${++count}`;
  await manager.streams.add({ name, subjects: [name], storage: 'memory' });
  const configAt = (address: string) => ({ servers: [`nats://${address}`], stream: name, subject: name });
  return {
    address: nats.address,
    topic: name,
    openSource: (address, start) => JetStreamSource.open(configAt(address), start, timeoutMs),
    openTarget: (address) => JetStreamTarget.open({ nats: configAt(address), topics: [name] }, new Date(), timeoutMs),
    add: (body) => manager.jetstream().publish(name, body),
    bodies: async () => {
      const { messages: length } = (await manager.streams.info(name)).state;
      const all = await Promise.all(Array.from({ length }, (_, i) => manager.streams.getMessage(name, { seq: i + 1 })));
      return all.map((message) => message.string());
    },
  };
});
