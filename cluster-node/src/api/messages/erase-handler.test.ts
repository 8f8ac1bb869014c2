import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { GroupState } from '../../queues/core/groups/group-state.ts';
import { erasureRecord } from '../../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { revocationRecord } from '../../views/records/revocation-record.ts';
import { schemaRecord } from '../../views/records/schema-record.ts';
import { keyOfTopic } from '../../views/state-records.ts';
import { eraseHandler } from './erase-handler.ts';

const clock = { monotonicMs: () => 0 };
const requireCaller = () => {};

test('messages:erase erases messages, also expired ones, but no records of the nodes', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const segment = new OriginLog('a').segment([
    {},
    { erased: true },
    { topic: '.grapevine/notes', body: 'from a client of an early release' },
    revocationRecord('operator', { kind: 'token', id: 'leaked', expiresMs: 1 }),
    schemaRecord('operator', { pattern: 'news', version: 1, schema: true }),
  ]);
  await log.commit([segment]);
  const { erase } = eraseHandler({ name: 'node-1', views: log.views, erase: async () => ({ results: [] }) });
  const exchange = {
    identity: { subject: 'moderator', scopes: ['messages:erase'] },
    response: {},
    clock,
    requireCaller,
  };
  const outcomes = await Promise.allSettled(
    segment.entries.map((_, seq) => erase({ ids: [log.tree(segment.segment.origin).node(0, seq).toHex()] }, exchange)),
  );
  assert.deepEqual(
    outcomes.map(({ status, reason }) => reason?.code ?? status),
    ['fulfilled', 'fulfilled', 'fulfilled', 'NOT_FOUND', 'NOT_FOUND'],
  );
});

test('a retry erases all versions after a failure, even if it names an old one', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit([origin.segment(Array.from({ length: 250 }, () => ({ key: 'profile' })))]);
  let calls = 0;
  const { erase } = eraseHandler({
    views: log.views,
    async erase(requester, ids) {
      if (++calls === 2) throw new Error('the disk is full');
      const messages = ids.map((id) => ({ id, topic: 'news' }));
      await log.commit([origin.segment([erasureRecord(requester, messages)])]);
      return { results: [] };
    },
  });
  const request = { ids: [log.tree(origin.id).node(0, 120).toHex()], allVersions: true };
  const exchange = {
    identity: { subject: 'moderator', scopes: ['messages:erase'] },
    response: {},
    clock,
    requireCaller,
  };
  await assert.rejects(erase(request, exchange), /the disk is full/);
  await erase(request, exchange);
  assert.equal(log.views.earlierOfKey(keyOfTopic('news', 'profile')).toArray().length, 0);
});

test('an erasure of many versions reports its progress, so that the BFF keeps waiting', async () => {
  for (const allVersions of [false, true]) {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    await log.commit([origin.segment(Array.from({ length: 250 }, () => ({ key: 'profile', author: 'ada' })))]);
    let nowMs = 0;
    const { erase } = eraseHandler({
      views: log.views,
      async erase() {
        nowMs += 1_000;
        return { results: [] };
      },
    });
    const reports = [];
    const exchange = {
      identity: { subject: 'ada', scopes: ['messages:post'] },
      response: { req: {}, writeProcessing: () => reports.push(nowMs) },
      clock: { monotonicMs: () => nowMs },
      requireCaller,
    };
    await erase({ ids: [log.tree(origin.id).node(0, 249).toHex()], allVersions }, exchange);
    assert.deepEqual(reports.slice(0, 2), [1_000, 2_000]);
  }
});

test('concurrent erasures of one key walk its versions once, and the waiting ones report progress', async () => {
  for (const allVersions of [false, true]) {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    const versions = () => origin.segment(Array(250).fill({ key: 'profile', author: 'ada' }));
    await log.commit([versions(), versions(), versions(), versions()]);
    let erasedIds = 0;
    const { erase } = eraseHandler({
      views: log.views,
      async erase(requester, ids) {
        erasedIds += ids.length;
        const messages = ids.map((id) => ({ id, topic: 'news' }));
        await log.commit([origin.segment([erasureRecord(requester, messages)])]);
        return { results: [] };
      },
    });
    const reporting = new Set();
    const eraseVersion = (seq) =>
      erase(
        { ids: [log.tree(origin.id).node(0, seq).toHex()], allVersions },
        {
          identity: { subject: 'ada', scopes: ['messages:post'] },
          response: { req: {}, writeProcessing: () => reporting.add(seq) },
          clock: { monotonicMs: () => 10 * erasedIds },
          requireCaller,
        },
      );
    await Promise.all([999, 998, 500, 997, 3].map(eraseVersion));
    assert.equal(log.views.earlierOfKey(keyOfTopic('news', 'profile')).toArray().length, 0);
    assert.ok(erasedIds < 1_500, `${erasedIds} ids`);
    assert.equal(reporting.size, 5);
  }
});

const job = { headers: { 'keep-result': 'true' } };
const edit = { headers: { 'edit-of': '2030-01-31T08:00:00Z' } };
const withEarlier = [0, 1, 'those at other nodes'];

test('without a group, an author erases the earlier versions too, unless one of the two asks for a result', async () => {
  assert.deepEqual(await eraseLast([{}, {}]), withEarlier);
  for (const drafts of [
    [job, job],
    [job, {}],
    [job, edit],
    [{}, job],
  ]) {
    assert.deepEqual(await eraseLast(drafts), [1]);
  }
});

for (const group of ['news', 'billing', 'bridge/out', 'webhooks/crm']) {
  for (const rules of [{ isOrdered: false }, { isOrdered: true }]) {
    const name = `the ${rules.isOrdered ? 'ordered' : 'unordered'} group ${group}`;
    test(`an author erases the earlier messages that ${name} has settled, and none that waits`, async () => {
      assert.deepEqual(await eraseLast([{}, {}], group, rules), [1]);
      assert.deepEqual(await eraseLast([{}, {}, {}, {}], group, rules, 2), [1, 0, 3]);
    });

    test(`an author erases an edit with the earlier texts that ${name} has not settled`, async () => {
      assert.deepEqual(await eraseLast([{}, edit], group, rules), withEarlier);
    });
  }
}

test('a message is erased alone if a group keeps its result', async () => {
  for (const last of [{}, edit])
    assert.deepEqual(await eraseLast([{}, last], 'search', { keepsResults: true }, 2), [1]);
});

for (const count of [2, 150]) {
  test(`an author erases ${count} versions, but not the job before them`, async () => {
    const erased = await eraseLast([job, ...Array(count).fill({})]);
    assert.deepEqual(new Set(erased), new Set(Array.from({ length: count }, (_, i) => i + 1)));
  });
}

/** Erases the last of Ada's messages with one key, and returns the numbers of all that this erases. */
async function eraseLast(drafts, group, rules, settled = 0) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit([origin.segment(drafts.map((draft) => ({ ...draft, author: 'ada', key: '~ada~chat' })))]);
  const all = drafts.map((_, seq) => log.tree(origin.id).node(0, seq).toHex());
  const erased = [];
  const node = {
    views: log.views,
    async erase(_requester, ids, _concern, versions = []) {
      assert.notEqual(ids.length, 0, 'a record that erases nothing');
      erased.push(...ids.map((id) => all.indexOf(id)), ...versions.map(() => 'those at other nodes'));
      return { results: [] };
    },
  };
  const isSettled = ({ seq }) => seq < settled;
  const groups = group === undefined ? [] : [{ group, rules: { ...new GroupState(group).rules, ...rules }, isSettled }];
  const { erase } = eraseHandler(node, { groupsReading: async () => groups });
  await erase(
    { ids: all.slice(-1) },
    { identity: { subject: 'ada', scopes: ['messages:post'] }, response: {}, clock, requireCaller },
  );
  return erased;
}

/** Ada erases her message, which has the position 1 among `drafts`, with all its versions. Returns what is left. */
async function eraseAllVersions(scope, ...drafts) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit([origin.segment(drafts.map((draft) => ({ author: 'ada', key: 'page', ...draft })))]);
  const { erase } = eraseHandler({
    views: log.views,
    async erase(requester, ids) {
      assert.notEqual(ids.length, 0, 'a record that erases nothing');
      const messages = ids.map((id) => ({ id, topic: 'news' }));
      await log.commit([origin.segment([erasureRecord(requester, messages)])]);
      return { results: [] };
    },
  });
  const request = { ids: [log.tree(origin.id).node(0, 1).toHex()], allVersions: true };
  await erase(request, { identity: { subject: 'ada', scopes: [scope] }, response: {}, clock, requireCaller });
  return Array.from(log.views.earlierOfKey(keyOfTopic('news', 'page')), ({ entry }) => entry.seq);
}

test('only messages:erase erases all versions of a key if another author has written a text for it', async () => {
  const ofBob = { author: 'bob' };
  assert.deepEqual(await eraseAllVersions('messages:post', {}, {}, {}), []);
  assert.deepEqual(await eraseAllVersions('messages:post', { ...ofBob, body: '' }, {}, {}), [0]);
  assert.deepEqual(await eraseAllVersions('messages:erase', ofBob, {}, ofBob), []);
  for (const drafts of [
    [ofBob, {}],
    [{}, {}, ofBob],
    [ofBob, ...Array(250).fill({})],
  ]) {
    await assert.rejects(eraseAllVersions('messages:post', ...drafts), { code: 'FORBIDDEN' });
  }
});

test('an author can erase neither the message of another author, nor a message in a forbidden topic', async () => {
  await assert.rejects(eraseAllVersions('messages:post', {}, { author: 'bob' }), { code: 'NOT_FOUND' });
  for (const scope of ['messages:post:chat', 'messages:erase:chat']) {
    await assert.rejects(eraseAllVersions(scope, {}, {}), { code: 'NOT_FOUND' });
  }
});
