import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { Relay } from '@grapevine/test/fixtures/relay.ts';
import { NatsServer } from '@grapevine/test/fixtures/servers/nats-server.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Objm } from '@nats-io/obj';
import { archiveContract } from './archive-contract.fixture.ts';
import { NatsArchive } from './nats-archive.ts';

let server: NatsServer;
before(async () => {
  server = await NatsServer.start();
});
after(() => server[Symbol.asyncDispose]());

const natsArchive = (options = {}) =>
  new NatsArchive({ servers: [server.address], bucket: 'test', replicas: 1, client: 'test', ...options });

archiveContract('NATS JetStream', natsArchive);

describe('Archive in NATS', () => {
  test('has objects that other clients of NATS can read, and reads theirs', async (t) => {
    const connection = await server.connect();
    t.after(() => connection.close());
    const archive = natsArchive();
    t.after(() => archive.close());
    const large = new Uint8Array(1_500_000).map((_, i) => i * 7);
    await archive.put('ours', large, undefined);
    const store = await new Objm(connection).open('test');
    assert.deepEqual(new Uint8Array(await store.getBlob('ours')), large);
    await store.putBlob({ name: 'theirs' }, large);
    const theirs = await archive.get('theirs');
    assert.deepEqual(theirs.bytes, large);
    await archive.put('theirs', Uint8Array.of(1), theirs);
    assert.deepEqual(new Uint8Array(await store.getBlob('theirs')), Uint8Array.of(1));
  });

  test('reads and writes objects that take longer than its time limit on a slow network', async (t) => {
    await using relay = await Relay.start(server.address);
    const archive = natsArchive({ servers: [relay.address] });
    const direct = natsArchive();
    t.after(() => Promise.all([archive.close(), direct.close()]));
    const large = new Uint8Array(9_000_000).map((_, i) => i % 251);
    await direct.put('slow/read', large, undefined);
    relay.bytesPerSecond = 1_000_000;
    const [read] = await Promise.all([archive.get('slow/read'), archive.put('slow/written', large, undefined)]);
    for (const { bytes } of [read, await direct.get('slow/written')]) assert.equal(Buffer.compare(bytes, large), 0);
  });

  test('stores objects on servers that accept only short messages', async (t) => {
    await using other = await NatsServer.start('max_payload: 65536');
    const archive = natsArchive({ servers: [other.address] });
    t.after(() => archive.close());
    const large = new Uint8Array(300_000).map((_, i) => i * 7);
    await archive.put('a', large, undefined);
    assert.deepEqual((await archive.get('a')).bytes, large);
  });

  test('reports unavailable servers and continues when they are back', async () => {
    await using other = await NatsServer.start();
    const archive = natsArchive({ servers: [other.address] });
    await archive.put('a', Uint8Array.of(1), undefined);
    await other.kill();
    await assert.rejects(archive.get('a'), { code: 'ARCHIVE_UNAVAILABLE' });
    await other.restart();
    assert.deepEqual((await until(() => archive.get('a'))).bytes, Uint8Array.of(1));
    await archive.close();
    const unreachable = natsArchive({ servers: [`127.0.0.1:${await lastingPort()}`] });
    await assert.rejects(unreachable.get('a'), { code: 'ARCHIVE_UNAVAILABLE' });
    await unreachable.close();
  });

  test('connects again after its password was refused for a while', async (t) => {
    await using other = await NatsServer.start('authorization { user: ada, password: right }');
    let [password, attempts] = ['right', 0];
    const credentials = () => {
      attempts += 1;
      return `ada:${password}`;
    };
    const archive = natsArchive({ servers: [other.address], credentials });
    t.after(() => archive.close());
    await archive.put('a', Uint8Array.of(1), undefined);
    [password, attempts] = ['wrong', 0];
    await other.kill();
    await other.restart();
    await until('the password is refused repeatedly', () => attempts > 3);
    password = 'right';
    assert.deepEqual((await until(() => archive.get('a'))).bytes, Uint8Array.of(1));
  });

  test('creates its bucket again when that was deleted', async (t) => {
    const connection = await server.connect();
    t.after(() => connection.close());
    const archive = natsArchive({ bucket: 'deleted' });
    t.after(() => archive.close());
    await archive.put('a', Uint8Array.of(1), undefined);
    await (await new Objm(connection).open('deleted')).destroy();
    await until(() => archive.put('a', Uint8Array.of(2), undefined).then(() => true));
  });

  test('uses a password', async () => {
    await using other = await NatsServer.start('authorization { user: ada, password: "a:b" }');
    const servers = [other.address];
    const archive = natsArchive({ servers, credentials: () => 'ada:a:b\n' });
    await archive.put('a', Uint8Array.of(1), undefined);
    await archive.close();
    const stranger = natsArchive({ servers });
    await assert.rejects(stranger.get('a'), { code: 'ARCHIVE_UNAVAILABLE', message: /authorization/i });
    await stranger.close();
  });
});
