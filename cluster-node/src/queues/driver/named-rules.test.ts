import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newForms } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Comparison } from '../../storage/lifecycle/comparison/comparison.ts';
import { Members } from '../../storage/lifecycle/members/members.ts';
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

/** Defines a group, changes it and removes it at a node whose peer reads these forms. Returns what is stored. */
async function storedBeside(t, reads) {
  const { state } = Comparison.prototype;
  t.mock.method(Comparison.prototype, 'state', function () {
    return { ...state.call(this), reads };
  });
  const watch = t.mock.method(Members.prototype, 'watch');
  await using voter = await TestNode.start();
  await using _peer = await TestNode.start({ joins: voter });
  await until('the peer has responded to a roll call', () => watch.mock.calls[0].this.responds('node-2'));
  const append = t.mock.method(voter.service, 'append');
  await until('the group is defined', () => voter.queues.define('g', settings, () => true).then(() => true));
  await voter.queues.define('g', { rateLimit: null, maxDepth: null, paused: true }, () => true);
  await voter.queues.remove('g');
  const kinds = append.mock.calls.flatMap(({ arguments: [drafts] }) => drafts.map(({ body }) => body[2]));
  const records = await Array.fromAsync(readQueueRecords(voter.service.log.flushed, new AbortController().signal));
  t.mock.restoreAll();
  return {
    forms: new Set(kinds.filter((kind) => kind === inTopics || kind === named)),
    rules: records.flat().flatMap(({ record }) => record.rules ?? []),
  };
}

test('a node stores rules by name only if its peer reads that, and both forms mean the same', async (t) => {
  const [old, current] = [await storedBeside(t, undefined), await storedBeside(t, [newForms.namedRules])];
  assert.deepEqual([old.forms, current.forms], [new Set([inTopics]), new Set([named])]);
  const lastThree = ({ rules }) => JSON.parse(JSON.stringify(rules.slice(-3)));
  assert.deepEqual(lastThree(current), lastThree(old));
  assert.deepEqual(
    lastThree(current).map(({ topics, maxDepth }) => [topics.length, maxDepth]),
    [
      [2, 3],
      [2, undefined],
      [0, undefined],
    ],
  );
});
