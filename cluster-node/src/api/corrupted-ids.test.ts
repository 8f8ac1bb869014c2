/** A bit flips in a leaf of the Merkle tree, which is the id of a message. */

import assert from 'node:assert/strict';
import test from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { keyOwner } from '../../../test/fixtures/key-owner.ts';
import { corrupted } from '../store/corruption.ts';
import { everything, tileKey } from '../store/keys.ts';
import { resultPositions } from '../views/records/job-results.ts';

async function flipId({ database }, { origin, id }) {
  const key = tileKey(origin, 0, 0);
  const tile = database.get('tiles', key);
  const at = Buffer.from(tile).indexOf(id, 'hex');
  await database.write([{ table: 'tiles', key, value: tile.with(at, tile[at] ^ 1) }]);
}

const stores = ({ database }, text) =>
  database.range('segments', everything).some(([, bytes]) => Buffer.from(bytes).includes(text));

test('the message does not count as missing, unlike an id that only begins like it', async (t) => {
  await using node = await TestNode.start();
  node.hasTimers = false;
  const suspect = t.mock.method(node.service, 'suspect', () => {});
  const [{ id, origin, seq }] = (await node.publish({ messages: [{ topic: 'news', body: 'x' }] })).results;
  assert.equal((await node.get(`/v1/messages/${id.slice(0, 32).padEnd(64, '0')}`)).status, 404);

  await flipId(node, { origin, id });
  assert.equal((await node.get(`/v1/messages/${id}`)).status, 503);
  assert.equal((await node.get(`/v1/messages?ids=${id}`)).status, 503);
  assert.equal((await node.post('/v1/erasures', { ids: [id] })).status, 503);
  assert.deepEqual(suspect.mock.calls[0].arguments[0].position, { origin, seq });
});

test('a hidden duplicate is erased with its message', async () => {
  await using node = await TestNode.start();
  const draft = { topic: 'news', author: 'ada', idempotencyKey: 'k', body: 'secret' };
  const segments = ['a', 'b'].map((name) => new OriginLog(name).segment([draft]));
  for (const segment of segments) await node.take(segment);
  const { id } = keyOwner(node.service.views, 'ada', 'k');
  const hidden = segments.find(({ leafHashes }) => leafHashes.toHex() !== id);

  await flipId(node, { origin: hidden.segment.origin, id: hidden.leafHashes.toHex() });
  await until('it is erased', async () => (await node.post('/v1/erasures', { ids: [id] })).status === 201);
  assert.notEqual(node.service.views.erasureOf(hidden.leafHashes.toHex()), undefined);
  await until('no copy is left', () => !stores(node, 'secret'));
});

test('the result of a job is stored under its true id', async () => {
  await using node = await TestNode.start();
  const [job] = (await node.publish({ messages: [{ topic: 'jobs', body: 'x', headers: { 'keep-result': 'true' } }] }))
    .results;
  const [{ receipt }] = (await node.post('/v1/queues/jobs/lease', { waitMs: 20_000 })).body.jobs;

  await flipId(node, job);
  await node.post('/v1/queues/jobs/settle', { settlements: [{ receipt, outcome: 'done', result: '1' }] });
  assert.equal([...resultPositions(node.database, job.id)].length, 1);
});

test('an erasure that finds nothing in the index takes place after the repair', async (t) => {
  await using node = await TestNode.start();
  await using peer = await TestNode.start({ joins: node });
  const messages = ['secret', 'other text'].map((body) => ({ topic: 'news', body }));
  const { results } = await peer.publish({ messages });
  await flipId(node, results[0]);
  // A start does this too, and so indexes the corrupted id.
  await node.service.log.maintain((_batch, indexes) => indexes.load(node.database));
  // As if the eraser took both ids at their arrival, and found only one.
  const { erasures } = node.service.log;
  t.mock.method(erasures, 'onDue', () => erasures.takeDue(1), { times: 2 });
  await peer.post('/v1/erasures', { ids: results.map(({ id }) => id) });
  await until('the erasure has arrived', () => !stores(node, 'other text'));

  node.service.suspect(corrupted('a flipped bit', results[0]));
  await until('the text is gone', () => !stores(node, 'secret'));
});
