import assert from 'node:assert/strict';
import test from 'node:test';
import { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { readableViews } from './readable-views.ts';

const names = ['a', 'a/1', 'a/2', 'ab', 'b', 'b/1', 'c', 'c/1', 'c/1/x', 'd'];

test('lists the readable topics in pages of any size, as if the others did not exist', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  await log.commit([new OriginLog('ada').segment(names.map((topic) => ({ topic })))]);
  const random = new SeededRandom(2);
  const pick = (list) => list[random.below(list.length)];
  for (let round = 0; round < 200; round++) {
    const patterns = Array.from({ length: 3 }, () => pick(names) + pick(['', '*', '/*']));
    const access = new TopicAccess(patterns);
    const views = readableViews(log.views, access);
    const limit = 1 + random.below(4);
    const listed = [];
    for (let page = views.topics(limit); page.length > 0; page = views.topics(limit, listed.at(-1))) {
      assert.ok(page.length <= limit);
      listed.push(...page.map(({ name }) => name));
    }
    const expected = names.filter((name) => access.allows(name));
    assert.deepEqual(listed, expected, patterns.join(' '));
  }
});
