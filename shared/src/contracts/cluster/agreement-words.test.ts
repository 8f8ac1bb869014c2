import assert from 'node:assert/strict';
import { test } from 'node:test';
import { agreementWarnings, knownDifferences, refusesByClock } from './agreement-words.ts';
import { spaceWarnings } from './space-words.ts';

/** `heldUpBy` has the reasons by node. */
function node(name, findings = {}, heldUpBy = undefined) {
  return {
    name,
    disk: null,
    agreement: findings && { wrongClocks: [], otherRules: [], leftovers: null, holes: null, ...findings },
    pruning: heldUpBy ? { heldUpBy: Object.entries(heldUpBy).map(([node, reason]) => ({ node, reason })) } : null,
  };
}

const warnings = (...nodes) => [...agreementWarnings(nodes).map(({ sentence }) => sentence), ...spaceWarnings(nodes)];
const clock = (node, aheadSeconds) => ({ wrongClocks: [{ node, aheadSeconds }] });
const staleMessages = (more) => ({
  leftovers: { messages: 0, erasedAt: [], waitsFor: [], needsDecision: false, ...more },
});
const hashOnlyEntries = (more) => ({ holes: { messages: 0, pruned: 0, keptAt: [], waitsFor: [], ...more } });

test('a wrong clock is named once, from the reports of the others, instead of a missing response', () => {
  const held = { c: 'unreachable', d: 'unreachable' };
  const nodes = [node('a', clock('c', 31_536_000), held), node('b', clock('c', 31_535_999), held), node('c', null)];
  assert.deepEqual(warnings(...nodes), [
    "c has a clock that is 365 days ahead of the other nodes, so they refuse each other's requests (meanwhile, pruning is held up)",
    'd does not respond, which holds up pruning at a, b',
  ]);
  const refuses = (name, state, reachable) => refusesByClock(nodes, { name, state, reachable });
  assert.deepEqual(
    [
      refuses('c', 'alive', false),
      refuses('c', 'dead', false),
      refuses('c', 'alive', true),
      refuses('d', 'alive', false),
    ],
    [true, false, false, false],
  );
});

test('a node that reports its own clock does not blame the others, and two nodes have one problem', () => {
  assert.deepEqual(warnings(node('a', clock('a', -7_300), { b: 'unreachable', c: 'unreachable' })), [
    "a has a clock that is 2 hours behind the other nodes, so they refuse each other's requests (meanwhile, pruning is held up)",
  ]);
  assert.deepEqual(warnings(node('a', clock('b', -45)), node('b', clock('a', 45))), [
    "a has a clock that is 45 seconds ahead of the other nodes, so they refuse each other's requests",
  ]);
});

test('other rules name the minority if there is one, with and without pruning', () => {
  const rules = (name, ...otherRules) => node(name, { otherRules });
  const minority = 'a has other rules for retention or pruning than b and c, so nodes may show different messages';
  assert.deepEqual(warnings(rules('a', 'b', 'c'), rules('b', 'a'), rules('c', 'a')), [minority]);
  assert.deepEqual(warnings(rules('a', 'b', 'c'), rules('b', 'a', 'c'), rules('c', 'a', 'b')), [
    'a, b and c do not have the same rules for retention or pruning, so nodes may show different messages',
  ]);
  assert.match(warnings(rules('a', 'b'), rules('b', 'a')).join('\n'), /^a and b do not have the same rules.*messages$/);
  const heldUp = ['b', 'c'].map((name) => node(name, { otherRules: ['a'] }, { a: 'other-rules' }));
  assert.deepEqual(warnings(...heldUp), [`${minority} (meanwhile, pruning is held up)`]);
});

test('a node with stale messages may show erased messages, instead of lacking messages', () => {
  const held = { a: 'behind' };
  assert.deepEqual(warnings(node('a', staleMessages(), held), node('b', {}, held)), [
    'a may show erased messages; it is comparing its messages with the other nodes (meanwhile, pruning is held up)',
  ]);
  assert.deepEqual(warnings(node('a', staleMessages({ messages: 3, erasedAt: ['b'], waitsFor: ['c'] }))), [
    'a may show erased messages, such as 3 that b has erased; it waits for c',
  ]);
});

test('a dispute is one sentence with both sides and both remedies', () => {
  const keeps = (name, messages) => node(name, staleMessages({ messages, erasedAt: ['c'], needsDecision: true }));
  assert.deepEqual(
    warnings(keeps('a', 50), keeps('b', 40), node('c', hashOnlyEntries({ messages: 50, keptAt: ['a', 'b'] }))),
    [
      'a and b keep up to 50 messages that c has erased, and no majority can decide: if a and b were restored or away for long, stop them, then start them with empty directories; if c had a wrong rule or clock, do that with c instead; keep the old directories',
    ],
  );
  assert.match(
    warnings(keeps('a', 1))[0],
    /^a keeps 1 message that c .* stop it, then start it with an empty directory;/,
  );
});

test('a node that keeps messages against more nodes may be unable to save them', () => {
  const [warning] = warnings(node('a', staleMessages({ messages: 2, erasedAt: ['b', 'c'], needsDecision: true })));
  assert.match(warning, /^a keeps 2 messages that b and c have erased, and either saving to set-aside is not possible/);
});

test('a node with hash-only entries says what it lacks, and what it waits for or needs', () => {
  assert.deepEqual(warnings(node('a', hashOnlyEntries({ waitsFor: ['b'] }))), [
    'a may lack messages that other nodes keep; it waits for b',
  ]);
  assert.equal(
    warnings(
      node('a', { otherRules: ['b'], ...hashOnlyEntries({ messages: 9, keptAt: ['b'], waitsFor: ['b', 'c'] }) }),
    )[1],
    'a lacks 9 messages that b keeps; it waits for c, and until all nodes have the same rules',
  );
  assert.deepEqual(warnings(node('a', hashOnlyEntries({ messages: 9, pruned: 4, keptAt: ['c', 'b'] }))), [
    'a has pruned 4 messages that b and c keep, and cannot fetch what it has pruned: stop it, then start it with an empty directory',
  ]);
});

test('only what is known to differ counts as a difference', () => {
  assert.equal(
    knownDifferences([node('a'), node('b', null), node('c', { ...hashOnlyEntries(), ...staleMessages() })]),
    undefined,
  );
  for (const found of [
    hashOnlyEntries({ messages: 1, keptAt: ['b'] }),
    staleMessages({ messages: 1, erasedAt: ['b'] }),
  ]) {
    assert.equal(
      knownDifferences([node('a', { ...clock('b', 99), otherRules: ['b'], ...found })]),
      'the nodes differ in clocks, rules and readable messages',
    );
  }
});
