/** Mistakes of one member whose effects random plans seldom show, or repair too quickly to be seen. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutBody } from '@grapevine/cluster-node/log/archived-record.ts';
import { decodeSegment, encodeBodiless, encodeSegment } from '@grapevine/cluster-node/log/segment.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { decodeEntry } from '@grapevine/shared/log/entry.ts';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { topicsByRule as topics } from '../retention.ts';
import { Scenario, shapeOf, shows } from '../scripted/scenario.ts';

const yearMs = 365 * 86_400_000;
const mistyped = [{ topics: '*', maxAgeSeconds: 1 }];

const reportOf = ({ node }) => node.comparison.report();
const setRules = (scenario, node, rules, erasesUnconfirmed = false) =>
  scenario.restart(node, () => Object.assign(node, { rules, erasesUnconfirmed }));
const eraseByMistypedRule = (scenario, node) => setRules(scenario, node, { retention: mistyped }, true);

function cutOff(scenario, node, forMs) {
  scenario.time.after(forMs, scenario.cutOff([node]));
}

/** Publishes a message that should stay, and lets the third node erase it by a mistyped rule, as 0.6.0 does. */
async function eraseByMistake(scenario) {
  const [, , c] = scenario.nodes;
  const id = await scenario.publish(c, topics.kept);
  await scenario.run(500);
  await eraseByMistypedRule(scenario, c);
  await scenario.run(5_000);
  assert.equal(shows(c, id), false);
  return id;
}

test('a clock that jumps ahead erases nothing early, and the others name it', async () => {
  const scenario = await Scenario.start({ eraseAfterSeconds: 30 });
  const [a, , c] = scenario.nodes;
  const id = await scenario.publish(a, topics.expiring);
  c.clockAheadMs = yearMs;
  await scenario.run(15_000);
  assert.ok(shows(c, id));
  for (const node of [a, c]) assert.deepEqual(reportOf(node).wrongClocks, [{ node: c.name, aheadSeconds: 31_536_000 }]);
  await scenario.run(20_000);
  assert.equal(shows(c, id), false);
});

test('a node that starts alone waits before it follows its clock, and later takes back what that has cost', async () => {
  const scenario = await Scenario.start({ eraseAfterSeconds: 3_600, forgetAfterMs: 10_000 });
  const [a, , c] = scenario.nodes;
  const id = await scenario.publish(a, topics.expiring);
  await scenario.run(3_000);
  cutOff(scenario, c, 20_000);
  await scenario.restart(c, () => Object.assign(c, { clockAheadMs: yearMs }));
  await scenario.run(8_000);
  assert.ok(shows(c, id));
  await scenario.run(10_000);
  assert.equal(shows(c, id), false);
  await scenario.restart(c, () => Object.assign(c, { clockAheadMs: 0 }));
  await scenario.run();
  assert.ok(shows(c, id));
});

test('a new rule erases nothing until most members have it, even at a node that is cut off for long', async () => {
  const scenario = await Scenario.start({ forgetAfterMs: 10_000 });
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(c, topics.kept);
  const shown = () => [a, b, c].map((node) => shows(node, id));
  cutOff(scenario, c, 20_000);
  await setRules(scenario, c, { retention: mistyped });
  await scenario.run(40_000);
  assert.deepEqual(shown(), [true, true, true]);
  assert.match(
    c.node.eligibility.whyIneligible('own').found,
    /erases nothing by rule, because it differs .* in retention/,
  );
  await setRules(scenario, b, { retention: mistyped });
  await scenario.run(5_000);
  assert.deepEqual(shown(), [true, false, false]);
});

test('a node that is cut off prunes nothing, while the majority goes on', async () => {
  const scenario = await Scenario.start({ forgetAfterMs: 3_000 });
  const [a, , c] = scenario.nodes;
  await scenario.publishExpiring(a, 1);
  await scenario.run(200);
  cutOff(scenario, c, 40_000);
  await scenario.run(30_000);
  assert.deepEqual([shapeOf(a, a.origin), shapeOf(c, a.origin)], ['pruned range 1', 'erased']);
});

test('a new node waits for an absent member, which has the last copy', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  b.kill();
  await scenario.run(8_000);
  await scenario.restart(a, () => a.loseData());
  await scenario.run();
  assert.equal(shows(a, id), false);
  assert.ok(reportOf(a).holes.waitsFor.includes(b.name));
  b.start();
  await scenario.run();
  assert.ok(shows(a, id));
  assert.deepEqual(reportOf(a).otherRules, [c.name]);
});

test('an emptied node reports that it may lack messages from the moment in which it copies a hash-only entry', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  await eraseByMistake(scenario);
  b.kill();
  await scenario.restart(a, () => a.loseData());
  for (let ms = 0; ms < 10_000 && shapeOf(a, c.origin) === ''; ms++) await scenario.run(1);
  assert.equal(shapeOf(a, c.origin), 'erased');
  assert.notEqual(reportOf(a).holes, null);
});

test('a new node without hash-only entries reports none, whether it has been alone or joins later', async () => {
  const scenario = await Scenario.start();
  const [a, b] = scenario.nodes;
  for (const node of scenario.nodes) node.kill();
  for (const node of [a, b]) {
    await scenario.restart(node, () => node.loseData());
    for (let ms = 0; ms < 5_000; ms += 50) {
      await scenario.run(50);
      assert.deepEqual([reportOf(a).holes, reportOf(node).holes], [null, null]);
    }
  }
  assert.equal(a.node.eligibility.members.isAlone, false);
});

test('a node prunes no hash-only entry while it cannot fetch the message', async () => {
  const scenario = await Scenario.start();
  const [, , c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  await setRules(scenario, c, {});
  await scenario.run(100);
  c.node.comparison.refetchBodies = async () => {};
  await scenario.run();
  assert.equal(shapeOf(c, c.origin), 'erased');
  await scenario.restart(c);
  await scenario.run(5_000);
  assert.ok(shows(c, id));
  scenario.requireSteady();
});

test('a node takes no other bytes than it had', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  const alter = (bytes) => {
    const segment = decodeSegment(bytes);
    const records = segment.records.map((record) => ({ ...record, bytes: record.bytes.with(-1, 0) }));
    return encodeSegment({ ...segment, records });
  };
  const [genuine] = a.segments(c.origin);
  for (const { node } of [a, b]) node.log.segmentsFrom = () => [alter(genuine)];
  await setRules(scenario, c, {});
  await scenario.run(5_000);
  assert.equal(shapeOf(c, c.origin), 'erased');
  delete b.node.log.segmentsFrom;
  await scenario.run(5_000);
  assert.ok(shows(c, id));
});

test('a message whose erasure was requested is not fetched from a node that has yet to remove it', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 3_600 });
  const [a, b, c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  const { origin } = c;
  const segments = a.segments(origin);
  const holdings = a.node.comparison.holdings(origin, 0);
  await scenario.erase(b, id);
  await scenario.run(2_000);
  a.node.log.segmentsFrom = () => segments;
  a.node.comparison.holdings = () => holdings;
  const filled = scenario.hasFetched;
  await setRules(scenario, c, {});
  await scenario.run(5_000);
  assert.deepEqual([filled, scenario.hasFetched], [false, false]);
  assert.equal(reportOf(c).holes, null);
});

test('a corrected node fetches nothing from a backup that has missed an erasure', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept, 'text', undefined, 2);
  await scenario.run(500);
  const restore = a.copyFolder();
  await scenario.erase(b, id);
  await scenario.run();
  await setRules(scenario, c, { retention: [{ topics: 'other', maxAgeSeconds: 1 }] });
  await scenario.run(2_000);
  b.kill();
  await scenario.restart(a, restore);
  await setRules(scenario, c, {});
  await scenario.run();
  assert.deepEqual([shows(a, id), shows(c, id)], [true, false]);
  b.start();
  await scenario.run();
  assert.equal(shows(a, id), false);
});

test('a backup does not outvote an erasure although the other nodes have just changed their rules', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept, 'text', undefined, 2);
  await scenario.run(500);
  const restore = c.copyFolder();
  await scenario.erase(b, id);
  await scenario.run();
  for (const node of scenario.nodes) node.kill();
  restore();
  for (const node of scenario.nodes) await setRules(scenario, node, { eraseAfterSeconds: 5 });
  await scenario.run();
  assert.deepEqual([shows(a, id), shows(b, id)], [false, false]);
  assert.ok(reportOf(c).leftovers.needsDecision);
});

test('a node prunes no segment whose first entry it has yet to fetch', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const messages = [topics.kept, topics.expiring].map((topic) => ({
    topic,
    body: 'text',
    contentType: 'text/plain',
    headers: {},
  }));
  const written = c.node.publish('ada', { messages, acks: 1, timeoutMs: 0 });
  await scenario.publishExpiring(a, 1);
  const [{ id }] = (await written).results;
  await scenario.run(500);
  await eraseByMistypedRule(scenario, c);
  await scenario.run(5_000);
  for (const { node } of [a, b]) node.log.segmentsFrom = () => [];
  await setRules(scenario, c, {});
  await scenario.run();
  assert.equal(shapeOf(c, c.origin), 'erased');
  for (const { node } of [a, b]) delete node.log.segmentsFrom;
  await scenario.run(5_000);
  assert.ok(shows(c, id));
});

test('a node does not give up a message because a corrupted copy looks expired', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  const corrupted = Buffer.from(a.segments(c.origin)[0]);
  corrupted.write(topics.expiring, corrupted.indexOf(topics.kept));
  for (const { node } of [a, b]) node.log.segmentsFrom = () => [new Uint8Array(corrupted)];
  await setRules(scenario, c, {});
  await scenario.run(5_000);
  delete b.node.log.segmentsFrom;
  await scenario.run(5_000);
  assert.ok(shows(c, id));
});

test('a node does not give up a message because a member cannot read its body from the archive', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  const segment = decodeSegment(a.segments(c.origin)[0]);
  const records = segment.records.map(({ bytes }) => withoutBody(bytes, decodeEntry(bytes), Uint8Array.fromHex(id)));
  for (const { node } of [a, b]) node.log.segmentsFrom = () => [encodeBodiless({ ...segment, records })];
  await setRules(scenario, c, {});
  await scenario.run(5_000);
  delete b.node.log.segmentsFrom;
  await scenario.run(5_000);
  assert.ok(shows(c, id));
});

test('a node takes back a result that it has fetched long before the job', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  await scenario.publish(a, resultsTopic, 'result', id);
  await scenario.run();
  const results = () => [a, c].map((node) => shapeOf(node, a.origin));
  assert.deepEqual(results(), ['message', 'erased']);
  for (const { node } of [a, b]) {
    const send = node.log.segmentsFrom.bind(node.log);
    node.log.segmentsFrom = (origin, ...rest) => (origin === c.origin ? [] : send(origin, ...rest));
  }
  await setRules(scenario, c, {});
  await scenario.run();
  for (const { node } of [a, b]) delete node.log.segmentsFrom;
  await scenario.run(5_000);
  assert.ok(shows(c, id));
  assert.deepEqual(results(), ['message', 'message']);
});

/** Lets the requests of other nodes to this one fail, while gossip goes on. Returns the mock that counts them. */
function failRequests(t, { node }) {
  return t.mock.method(node.comparison, 'state', () => {
    throw new GrapevineError('UNAVAILABLE', 'The request has timed out.');
  }).mock;
}

test('a new node that cannot ask any member reports that it may lack messages', async (t) => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await eraseByMistake(scenario);
  b.kill();
  failRequests(t, c);
  await scenario.restart(a, () => a.loseData());
  await scenario.run();
  assert.equal(shows(a, id), false);
  assert.ok(reportOf(a).holes?.waitsFor.includes(c.name));
});

test('the archive does not wait again for a member that has failed the last status poll', async (t) => {
  const scenario = await Scenario.start();
  const [a, b] = scenario.nodes;
  await scenario.publishExpiring(a, 1);
  const requests = failRequests(t, b);
  await scenario.run(12_000);
  const ask = () => scenario.until(a.node.eligibility.members.erasedEverywhere(a.origin, [0]));
  requests.resetCalls();
  assert.deepEqual([await ask(), requests.callCount()], [new Set(), 0]);
  requests.restore();
  await scenario.run(12_000);
  assert.deepEqual(await ask(), new Set([0]));
});

test('a node that was away fetches a message whose origin has sent only its hash', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  a.kill();
  const id = await eraseByMistake(scenario);
  b.alter = (message) => (message.type === 'pull-response' ? { ...message, pieces: [] } : message);
  a.start();
  await scenario.run();
  assert.ok(scenario.hasFetched);
  assert.deepEqual([shows(a, id), shows(c, id)], [true, false]);
});

test('a member that still has to compare its own messages makes no majority', async (t) => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const restore = c.copyFolder();
  await scenario.erase(b, id);
  await scenario.run();
  const comparing = t.mock.getter(b.node.comparison, 'isReconciled', () => false).mock;
  await scenario.restart(c, restore);
  await scenario.run();
  assert.deepEqual([shows(c, id), reportOf(c).leftovers.waitsFor], [true, [b.name]]);
  comparing.restore();
  await scenario.run(5_000);
  assert.equal(shows(c, id), false);
});
