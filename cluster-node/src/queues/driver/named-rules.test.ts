import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { readQueueRecords } from './reading/stored-records.ts';

const [inTopics, named] = [3, 13];
const settings = {
  topics: ['a', 'b'],
  filter: { key: 'größe "1"', headers: { region: '' } },
  orderAcrossAuthors: true,
  rateLimit: { jobs: 1, perMs: 2 },
  maxDepth: 3,
  keepResults: true,
};

test('a node stores the rules of a group by name when it is defined, changed and removed', async (t) => {
  await using voter = await TestNode.start();
  const append = t.mock.method(voter.service, 'append');
  await until('the group is defined', () => voter.queues.define('g', settings, () => true).then(() => true));
  await voter.queues.define('g', { rateLimit: null, maxDepth: null, paused: true }, () => true);
  await voter.queues.remove('g');
  const kinds = append.mock.calls.flatMap(({ arguments: [drafts] }) => drafts.map(({ body }) => body[2]));
  assert.deepEqual(new Set(kinds.filter((kind) => kind === inTopics || kind === named)), new Set([named]));
  const records = await Array.fromAsync(readQueueRecords(voter.service.log.flushed, new AbortController().signal));
  const rules = records.flat().flatMap(({ record }) => record.rules ?? []);
  assert.deepEqual(
    rules.slice(-3).map(({ topics, maxDepth }) => [topics.length, maxDepth]),
    [
      [2, 3],
      [2, undefined],
      [0, undefined],
    ],
  );
});
