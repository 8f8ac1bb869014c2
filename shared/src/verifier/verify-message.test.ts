import assert from 'node:assert/strict';
import { test } from 'node:test';
import { erasuresTopic } from '../log/internal-topics.ts';
import { Origin } from './origin.fixture.ts';
import { verifyMessageProof } from './verify-message.ts';

const origin = new Origin(1);
const proof = origin.proof(2, 7);
const stateWith = (head) => ({ version: 1, logs: [{ head, nodes: [] }] });

test('says what it has taken on trust', () => {
  const trusted = (expected) => verifyMessageProof(proof, expected).takenOnTrust;
  assert.deepEqual(trusted(), ['id', 'origin', 'history']);
  assert.deepEqual(trusted({ id: proof.id, origins: [origin.id] }), ['history']);
  assert.deepEqual(trusted({ state: stateWith(origin.head(4)) }), ['id', 'history']);
  assert.deepEqual(trusted({ state: stateWith(origin.head(4)), consistency: origin.consistency(4, 7) }), ['id']);
  assert.deepEqual(trusted({ state: stateWith(origin.head(9)), consistency: origin.consistency(7, 9) }), ['id']);
});

test('refuses an origin that is not trusted, and another history than the audited one', () => {
  const stepOf = (expected) => verifyMessageProof(proof, expected).step;
  const forked = (size) => stateWith(origin.head(size, origin.leaves.toReversed()));
  assert.equal(stepOf({ origins: [] }), 'origin');
  assert.equal(stepOf({ state: stateWith(new Origin(2).head(7)) }), 'origin');
  assert.equal(stepOf({ state: forked(7) }), 'history');
  assert.equal(stepOf({ state: forked(4), consistency: origin.consistency(4, 7) }), 'history');
});

test('compares bodies as text, as parsed JSON and as bytes', () => {
  const cases = [
    ['{ "a": 1 }', { body: '{ "a": 1 }' }, { body: '{"a":1}' }],
    ['{ "a": null }', { body: { a: null } }, { body: { a: Infinity } }],
    ['5', { body: 5, endsKey: false }, { body: '5', endsKey: false }],
    ['\ufeffno JSON', { body: '\ufeffno JSON', endsKey: false }, { body: 'no JSON', endsKey: false }],
    ['AQI=', { body: 'AQI=', bytes: Uint8Array.of(1, 2) }, { body: 'AQI=', bytes: Uint8Array.of(1, 3) }],
  ];
  for (const [text, same, different] of cases) {
    const signed = new Origin(1, { contentType: 'application/json', body: Buffer.from(text) }).proof(0, 1);
    const steps = [same, different].map((message) => verifyMessageProof(signed, { message }).step);
    assert.deepEqual(steps, [undefined, 'message'], text);
  }
});

test('only a record of a trusted origin that names the id proves an erasure', () => {
  const record = (seed, hex, topic = erasuresTopic) =>
    new Origin(seed, { topic, body: Uint8Array.fromHex(hex) }).proof(9, 10);
  const check = (erasure) => verifyMessageProof({ ...proof, entry: null, erasure }, { origins: [origin.id] });
  const body = `ff01${proof.id}00`;
  assert.deepEqual([check(record(1, body)).content, check(null).content], ['erased', 'not-shown']);
  for (const wrong of [
    record(2, body),
    record(1, body, 'orders'),
    record(1, `ff01${'0'.repeat(66)}`),
    record(1, 'ff0100'),
  ]) {
    assert.equal(check(wrong).step, 'erasure');
  }
});

test('refuses values that cannot be compared or printed, and does not throw', () => {
  const unprintable = { toString: 1 };
  for (const name of ['path', 'entry']) {
    assert.equal(verifyMessageProof({ ...proof, [name]: { length: unprintable } }).step, 'document', name);
  }
  assert.equal(verifyMessageProof(proof, { message: { createdAt: unprintable } }).step, 'message');
  assert.equal(verifyMessageProof(proof, { message: { id: unprintable } }).step, 'id');
});
