/**
 * The exact bytes of the records of the work queues. Every node keeps them for ever, so a failure here means that nodes
 * would forget what is settled: raise the version, and keep reading the old one.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { decodeRecord, encodeRecord } from '@grapevine/cluster-node/queues/core/records/record-bytes.ts';
import { noReplay, type QueueRecord } from '@grapevine/cluster-node/queues/core/records/records.ts';
import { decodeResult, encodeResult } from '@grapevine/cluster-node/queues/core/records/result-bytes.ts';

const a = 'aa'.repeat(16);
const b = 'bb'.repeat(16);
const group = 'invoices';
const claim = { slot: 63, epoch: 2, origin: a, boot: 1_700_000_000_000 };
const token = { epoch: 2, counter: 300 };
const rules = {
  topics: ['invoices', 'refunds/eu'],
  isOrdered: true,
  maxAttempts: 5,
  maxInFlight: 1_000,
  isPaused: true,
};
const settled = [{ origin: a, ranges: [[0, 7] as const, [9, 2 ** 40] as const] }];
const failures = [
  { origin: b, seq: 8, runMs: 1_700_000_000_000, attempts: 2, retryAtMs: 1_700_000_001_000, reason: 'größer als 1 €' },
];
const holds = [{ origin: a, seq: 7, runMs: 0, token, attempt: 3, heldMs: 1_000, leaseMs: 29_000 }];

const records: Readonly<Record<string, QueueRecord>> = {
  claim: { kind: 'claim', claim },
  release: { kind: 'release', to: claim },
  'release with unknown leases': {
    kind: 'release',
    to: claim,
    unknown: { messages: new Map([[b, 8]]), leaseMs: 29_000 },
  },
  define: { kind: 'define', group, token, rules },
  settle: { kind: 'settle', group, replay: noReplay, settled },
  finish: { kind: 'finish', group, finished: settled },
  retry: { kind: 'retry', group, replay: token, failures },
  hold: { kind: 'hold', group, replay: token, holds },
  checkpoint: { kind: 'checkpoint', group, replaces: new Map([[b, 8]]) },
  replay: { kind: 'replay', group, token, positions: settled },
  change: { kind: 'change', group, token, hasEnded: true },
  accounted: { kind: 'accounted', claim },
  call: { kind: 'call', group, call: '0123456789abcdef', deliveries: [{ origin: a, seq: 7, token }] },
  refusals: { kind: 'refusals', atMs: 1_700_000_000_000, refused: [{ author: 'aa'.repeat(6), call: 'bb'.repeat(12) }] },
};

describe('the records of work queues', () => {
  const file = new URL('queue-records.json', import.meta.url);
  const golden: unknown = JSON.parse(readFileSync(file, 'utf8'));
  const bodies = Object.fromEntries(Object.entries(records).map(([name, record]) => [name, encodeRecord(record)]));

  it('have the bytes that earlier nodes wrote', () => {
    const hex = Object.fromEntries(
      Object.entries(bodies).map(([name, all]) => [name, all.map((body) => body.toHex())]),
    );
    assert.deepEqual(hex, golden, `expected the content of ${file.pathname}; found ${JSON.stringify(hex)}`);
  });

  it('can be read again', () => {
    for (const [name, record] of Object.entries(records)) {
      assert.deepEqual((bodies[name] ?? []).map(decodeRecord), [record]);
    }
  });

  it('are read with the rules in topics, as releases up to 0.6.0 wrote them', () => {
    for (const { hex, rules } of JSON.parse(readFileSync(new URL('rules-in-topics.json', import.meta.url), 'utf8'))) {
      assert.deepEqual(decodeRecord(Uint8Array.fromHex(hex)), { ...records.define, rules });
    }
  });

  it('name the rules of a group', () => {
    const more = { filter: { key: 'größe' }, rateLimit: { jobs: 1, perMs: 2 }, maxDepth: 3 };
    const record = {
      ...records.define,
      rules: { ...rules, ...more, keepsResults: true, isOrderedAcrossAuthors: true },
    };
    const [body] = encodeRecord(record);
    const start = Buffer.from('ff010d08696e766f6963657300000000000200000000012c', 'hex');
    const withJson = (value) => Buffer.concat([start, Buffer.from(JSON.stringify(value))]);
    assert.deepEqual(Buffer.from(body), withJson(record.rules));
    assert.deepEqual(decodeRecord(withJson({ ...record.rules, ofLaterRelease: 1 })), record);
    assert.equal(decodeRecord(withJson({ topics: [] })), undefined);
    assert.equal(decodeRecord(body.subarray(0, -1)), undefined);
  });

  it('ignore what is no record', () => {
    const [body] = bodies.settle ?? [];
    assert.ok(body);
    assert.equal(decodeRecord(new TextEncoder().encode('a message')), undefined);
    assert.equal(decodeRecord(body.subarray(0, -1)), undefined);
    assert.equal(decodeRecord(Uint8Array.of(0xff, 1, 99)), undefined);
  });

  it('are divided when they are long', () => {
    const ranges = Array.from({ length: 600 }, (_, i) => [2 * i, 2 * i + 1] as const);
    const parts = encodeRecord({ kind: 'settle', group, replay: token, settled: [{ origin: a, ranges }] }).map(
      decodeRecord,
    );
    assert.equal(parts.length, 3);
    assert.deepEqual(
      parts.flatMap((part) => (part?.kind === 'settle' ? part.settled.flatMap((log) => log.ranges) : [])),
      ranges,
    );
  });
});

it('the result of a job has the bytes that earlier nodes wrote', () => {
  const job = { origin: a, seq: 7 };
  const ending = { state: 'dead', attempts: 3, reason: 'no', value: '[1]' } as const;
  const result = { kind: 'result', group: 'g', ...job, token: { epoch: 2, counter: 5 }, ...ending } as const;
  const hex = 'ff01016700000000000200000000000501000300026e6f5b315d';
  assert.equal(encodeResult(result).toHex(), hex);
  assert.deepEqual(decodeResult(job, Uint8Array.fromHex(hex)), result);
});
