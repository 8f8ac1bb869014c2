import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Relay } from '@grapevine/test/fixtures/relay.ts';
import { NatsServer } from '@grapevine/test/fixtures/servers/nats-server.ts';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { Objm } from '@nats-io/obj';
import { bodies, describeFaults, nodeWithOneBlock } from './interrupted-writes.fixture.ts';
import { NatsArchive } from './nats-archive.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const server = resources.use(await NatsServer.start());
const connection = resources.adopt(await server.connect(), (opened) => opened.close());
const { streams } = await jetstreamManager(connection);

let buckets = 0;

/** A node that reaches a bucket of its own through a relay. */
async function openNode() {
  const bucket = `b${buckets++}`;
  const relay = await Relay.start(server.address);
  const archive = new NatsArchive({ servers: [relay.address], bucket, replicas: 1, client: 'test' });
  const contents = async () => (await chunksIn(bucket)).map((chunk) => chunk.string());
  return { bucket, ...(await nodeWithOneBlock({ relay, archive, contents })) };
}

async function chunksIn(bucket) {
  const { state } = await streams.info(`OBJ_${bucket}`, { subjects_filter: `$O.${bucket}.C.>` });
  const subjects = Object.keys(state.subjects ?? {});
  return Promise.all(subjects.map((subject) => streams.getMessage(`OBJ_${bucket}`, { last_by_subj: subject })));
}

// A request may take 2 s.
describeFaults(openNode, { delayMs: 2_500 });

test('an object that has lost its chunks is repaired from its previous version, without what was erased', async () => {
  await using node = await openNode();
  await node.settle();
  const { bytes } = await node.archive.get(node.name);
  await jetstream(connection).publish(`$O.${node.bucket}.C.previous`, bytes);
  const { nuid } = await (await new Objm(connection).open(node.bucket)).info(node.name);
  await streams.purge(`OBJ_${node.bucket}`, { filter: `$O.${node.bucket}.C.${nuid}` });
  await node.erase();
  await node.settle();
  await node.removeOrphans();
  await node.assertOnlyErasedIsGone();
});

test('an object that has lost its chunks is stored again by a node that has the bodies', async () => {
  await using node = await openNode();
  await node.archive.put(node.name, Uint8Array.of(1), undefined);
  await streams.purge(`OBJ_${node.bucket}`, { filter: `$O.${node.bucket}.C.>` });
  await node.settle();
  assert.deepEqual(await node.read(), bodies);
});

test('an incomplete orphan stays while its write may be in progress', async () => {
  await using node = await openNode();
  await node.settle();
  await jetstream(connection).publish(`$O.${node.bucket}.C.incomplete`, 'half');
  node.clock.advance(Date.now() - node.clock.wallMs());
  await node.removeOrphans();
  assert.equal((await chunksIn(node.bucket)).length, 2);
  node.clock.advance(25 * 3_600_000);
  await node.removeOrphans();
  assert.equal((await chunksIn(node.bucket)).length, 1);
  assert.deepEqual(await node.read(), bodies);
});
