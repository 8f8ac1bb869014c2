import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { encodeMessage } from '../../../network/wire/codec.ts';
import { maxBitmapBytes, maxPayload } from '../../../network/wire/limits.ts';
import { everyOrigin } from '../../../network/wire/messages.ts';
import { emptyLog, tipsOver } from '../commits/origin.fixture.ts';
import { FlushedLog } from '../flushed-log.ts';
import { membershipOf, record } from '../members/member.fixture.ts';
import { MessageSender } from './message-sender.ts';
import { sliceVector } from './request.ts';

describe('the slice of a vector in a request', () => {
  const random = new SeededRandom(1);
  const flushed = new Map(Array.from({ length: 50 }, (_, i) => [random.bytes(16).toHex(), i + 1]));

  it('is the whole vector if that fits', () => {
    const { range, vector } = sliceVector(flushed, 50, 3);
    assert.deepEqual([range, vector.length], [everyOrigin, 50]);
  });

  it('never covers an origin that it omits', () => {
    for (let turn = 0; turn < 20; turn++) {
      const { range, vector } = sliceVector(flushed, 7, turn);
      const named = new Set(vector.map(({ origin }) => origin));
      for (const origin of flushed.keys()) {
        assert.equal(origin >= range.from && origin <= range.to, named.has(origin));
      }
    }
  });

  it('covers every origin in as many turns as there are slices, including unknown ones', () => {
    const strangers = [everyOrigin.from, everyOrigin.to, ...Array.from({ length: 50 }, () => random.bytes(16).toHex())];
    for (let first = 0; first < 50; first++) {
      const covered = Array.from({ length: 8 }, (_, turn) => sliceVector(flushed, 7, first + turn).range);
      for (const stranger of strangers) {
        assert.ok(covered.some(({ from, to }) => stranger >= from && stranger <= to));
      }
    }
  });

  it('covers a wanted origin that this node does not know, wherever it sorts', () => {
    for (const wanted of [everyOrigin.from, everyOrigin.to, random.bytes(16).toHex()]) {
      const { from, to } = sliceVector(flushed, 7, 3, wanted).range;
      assert.ok(wanted >= from && wanted <= to);
    }
  });

  it('starts at the wanted origin', () => {
    for (const wanted of flushed.keys()) {
      assert.equal(sliceVector(flushed, 7, 0, wanted).vector[0]?.origin, wanted);
    }
  });
});

it('a request lists only as many partial segments as fit into its datagram', () => {
  const sent = [];
  const flushed = new FlushedLog(nodeTreeHash, [], emptyLog.closedLogs);
  const ports = { flushed, tips: tipsOver(), log: emptyLog, send: (_to, message) => sent.push(message) };
  const options = { seeds: [], maxDatagramBytes: 576, seedsOnly: false };
  const have = new Uint8Array(maxBitmapBytes).fill(1);
  const partials = [1, 2].map((i) => ({ origin: record(i).origin, firstSeq: 0, fragmentBytes: 480, have }));
  const sender = new MessageSender(options, ports, membershipOf(record(1)));
  sender.request(record(2), { requestId: 1, budget: 1, partials, members: [] }, undefined);
  assert.equal(sent[0].partials.length, 1);
  assert.ok(encodeMessage(sent[0]).length <= maxPayload(576));
});
