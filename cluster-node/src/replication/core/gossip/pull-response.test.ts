import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { encodeMessage } from '../../../network/wire/codec.ts';
import { Reassembly } from '../../../network/wire/fragments.ts';
import { maxPayload } from '../../../network/wire/limits.ts';
import { everyOrigin, type PullRequest, type PullResponse } from '../../../network/wire/messages.ts';
import { draft, logOf, TestOrigin } from '../commits/origin.fixture.ts';
import { record } from '../members/member.fixture.ts';
import { respondToPull } from './pull-response.ts';

const maxDatagramBytes = 1_400;
const origin = new TestOrigin(1);
const name = origin.signer.origin;

function request(changes: Partial<PullRequest> = {}): PullRequest {
  return {
    type: 'pull-request',
    requestId: 1,
    budget: 1_000_000,
    range: everyOrigin,
    vector: [],
    root: new Uint8Array(32),
    partials: [],
    members: [],
    ...changes,
  };
}

describe('the response to a pull', () => {
  const small = Array.from({ length: 40 }, () => origin.segment(2));
  const large = origin.write(draft(100_000));
  const size = 81;
  const holdings = { flushed: new Map([[name, size]]), log: logOf([...small, ...large]), members: [] };
  const answer = (changes: Partial<PullRequest> = {}): PullResponse[] =>
    respondToPull(request(changes), holdings, maxDatagramBytes);
  const pieces = (responses: readonly PullResponse[]) => responses.flatMap((response) => response.pieces);

  it('contains exactly what the requester lacks, in datagrams of the allowed size', () => {
    const responses = answer({ vector: [{ origin: name, size: 20 }] });
    for (const [index, response] of responses.entries()) {
      assert.ok(encodeMessage(response).length <= maxPayload(maxDatagramBytes));
      assert.deepEqual([response.index, response.count, response.more], [index, responses.length, false]);
    }
    const whole = pieces(responses).filter((piece) => piece.kind === 'segment');
    assert.deepEqual(
      whole.map(({ bytes }) => bytes),
      small.slice(10).map(({ segment }) => segment.bytes),
    );
    const reassembly = new Reassembly();
    const joined = pieces(responses).flatMap((piece) =>
      piece.kind === 'fragment' ? (reassembly.add(piece) ?? []) : [],
    );
    assert.deepEqual(joined, [large[0]?.segment.bytes]);
  });

  it('fills the first datagram, which also contains the vector, with the last fragment of a segment', () => {
    const [first, ...others] = answer({ vector: [{ origin: name, size: 80 }] });
    const bytes = large[0]?.segment.bytes.length ?? 0;
    const [fullest] = others[0]?.pieces ?? [];
    assert.deepEqual(
      [first?.vector, first?.pieces.length, others.length],
      [[{ origin: name, size }], 1, Math.floor(bytes / (fullest?.bytes.length ?? 0))],
    );
  });

  it('is one datagram without pieces if nothing is missing, as a sign of life', () => {
    const responses = answer({ vector: [{ origin: name, size }] });
    assert.deepEqual([responses.length, pieces(responses).length, responses[0]?.vector], [1, 0, []]);
  });

  it('continues with other logs if a segment cannot be read, and does not announce more', () => {
    const other = new TestOrigin(2);
    const sound = logOf([other.segment()]);
    const flushed = new Map([
      [name, size],
      [other.signer.origin, 1],
    ]);
    const log = { segmentsFrom: (id: string, seq: number) => (id === name ? [] : sound.segmentsFrom(id, seq, 1)) };
    for (const requestId of [0, 1]) {
      const [response] = respondToPull(request({ requestId }), { flushed, log, members: [] }, maxDatagramBytes);
      assert.deepEqual([response?.pieces.length, response?.more], [1, false]);
    }
  });

  it('stops at the budget and announces more', () => {
    const responses = answer({ budget: 2_000 });
    const bytes = pieces(responses).reduce((sum, piece) => sum + piece.bytes.length, 0);
    assert.ok(bytes > 1_000 && bytes < 2_000 + maxDatagramBytes);
    assert.ok(responses.every(({ more }) => more));
  });

  it('contains no pieces if the budget is 0', () => {
    const responses = answer({ budget: 0 });
    assert.equal(pieces(responses).length, 0);
    assert.deepEqual(responses[0]?.vector, [{ origin: name, size }]);
  });

  it('contains only the missing fragments', () => {
    const vector = [{ origin: name, size: 80 }];
    const fragments = (responses: readonly PullResponse[]) =>
      pieces(responses)
        .filter((piece) => piece.kind === 'fragment')
        .sort((a, b) => a.offset - b.offset);
    const all = fragments(answer({ vector }));
    const fragmentBytes = all[0]?.fragmentBytes ?? 0;
    const have = Uint8Array.of(0b1110_0000);
    const rest = answer({ vector, partials: [{ origin: name, firstSeq: 80, fragmentBytes, have }] });
    assert.deepEqual(fragments(rest), all.slice(3));
  });

  it('reports only as many logs as fit into the first datagram', () => {
    const flushed = new Map(Array.from({ length: 30 }, (_, i) => [record(i).origin, 1]));
    for (const members of [[], [record(1), record(2), record(3)]]) {
      const [first] = respondToPull(request({ budget: 0 }), { flushed, log: logOf([]), members }, 576);
      assert.ok(first.vector.length > 0);
      assert.ok(encodeMessage(first).length <= maxPayload(576));
    }
  });

  it('contains no origins outside the range', () => {
    const outside = { from: everyOrigin.from, to: everyOrigin.from };
    assert.deepEqual(pieces(answer({ range: outside })), []);
  });
});
