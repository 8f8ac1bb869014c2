import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Recorder } from '../generator/recorder.ts';
import { buildReport } from './build-report.ts';
import type { LoadReport } from './load-report.ts';
import { reportPage } from './report-page.ts';
import { summary } from './summary.ts';

function reportOf(change: Partial<LoadReport>): LoadReport {
  const recorder = new Recorder(0, 3);
  for (let i = 1; i <= 1_000; i++) {
    recorder.add({ name: 'web page', latencyMs: i, endedMs: i * 3 - 1, failure: undefined });
  }
  recorder.add({ name: 'web publish', latencyMs: 5, endedMs: 1_500, failure: 'OVERLOADED' });
  return {
    at: '2026-01-02T03:04:05.000Z',
    machine: { node: 'v1', platform: 'linux', arch: 'x64', cpus: 2, model: 'A <fast> one' },
    target: 'a cluster',
    scenario: 'web',
    load: '300 requests/s, open loop',
    chaos: ['kill'],
    seconds: 3,
    interrupted: false,
    succeeded: recorder.succeeded,
    failed: recorder.failed,
    errorRate: 0.001,
    perSecond: 333.3,
    latencyMs: recorder.latencyMs,
    generatorLateMs: 1.5,
    requests: recorder.kinds(),
    errors: [{ code: 'OVERLOADED', count: 1 }],
    users: 1,
    refusals: [],
    capacity: null,
    sliceSeconds: 1,
    slices: recorder.slices(),
    convergence: [
      { at: 0.5, ms: 12 },
      { at: 1, ms: null },
    ],
    faults: [{ kind: 'kill', what: 'node-<2>', from: 1, to: 2 }],
    checks: [{ name: 'all roots are equal', passed: undefined, found: 'not looked at' }],
    thresholds: [{ name: 'p99 in milliseconds', limit: 900, found: 990, met: false }],
    passed: false,
    ...change,
  };
}

test('latencies are exact to a thousandth, in total and in each interval', () => {
  const { latencyMs, slices } = reportOf({});
  const { p50 = 0, p99 = 0 } = latencyMs ?? {};
  assert.ok(Math.abs(p50 - 500) <= 1, `${p50}`);
  assert.ok(Math.abs(p99 - 990) <= 1, `${p99}`);
  assert.deepEqual(
    slices.map(({ at, failures }) => [at, failures]),
    [
      [0, {}],
      [1, { OVERLOADED: 1 }],
      [2, {}],
    ],
  );
});

test('the page is self-contained and shows the results and all failures', () => {
  const page = reportPage(reportOf({}));
  assert.doesNotMatch(page, /https?:|<script|src=|NaN|undefined/);
  for (const part of [
    'Some checks failed',
    'A &lt;fast&gt; one',
    'kill node-&lt;2&gt;',
    'OVERLOADED',
    'not confirmed',
    '300 requests/s',
    'p99 in milliseconds: 990 of at most 900',
  ]) {
    assert.ok(page.includes(part), part);
  }
  assert.ok(reportPage(reportOf({ passed: true })).includes('All checks passed'));
});

test('without responses there is no latency, and its line has a gap', () => {
  const recorder = new Recorder(0, 6);
  for (const second of [0, 1, 4, 5]) {
    recorder.add({ name: 'web page', latencyMs: 10, endedMs: second * 1_000, failure: undefined });
  }
  recorder.add({ name: 'web page', latencyMs: 0, endedMs: 2_000, failure: 'ECONNREFUSED' });
  const slices = recorder.slices();
  assert.deepEqual(
    slices.map(({ latencyMs }) => latencyMs === null),
    [false, false, true, true, false, false],
  );
  const [, plot = ''] = reportPage(reportOf({ slices, seconds: 6, faults: [] })).split('aria-label="Latency"');
  const lines = plot.slice(0, plot.indexOf('</figure>')).match(/<polyline points="[^"]*"/g) ?? [];
  assert.deepEqual(
    lines.map((line) => line.split(' ').length - 1),
    Array.from({ length: 8 }, () => 2),
  );
});

test('the terminal shows messages that not every node confirmed', () => {
  assert.match(summary(reportOf({})), /^convergence p50 12\.0 ms · longest 12\.0 ms · not confirmed: 1 of 2$/m);
  const none = { convergence: [{ at: 0.5, ms: null }] };
  assert.match(summary(reportOf(none)), /^convergence p50 – · longest – · not confirmed: 1 of 1$/m);
});

test('a run without any response has a page, too', () => {
  const empty = new Recorder(0, 3);
  const nothing = { succeeded: 0, requests: [], errors: [], slices: [], convergence: [], latencyMs: empty.latencyMs };
  assert.doesNotMatch(reportPage(reportOf(nothing)), /NaN|Infinity/);
  assert.doesNotMatch(summary(reportOf(nothing)), /NaN|Infinity/);
});

test('the terminal shows the same results', () => {
  const printed = summary(reportOf({}));
  assert.match(printed, /^✘ p99 in milliseconds: 990 of at most 900$/m);
  assert.match(printed, /^– all roots are equal: not looked at$/m);
  assert.match(printed, /1\.0–2\.0 s: kill node-<2>/);
});

test('shares are percentages, and a ramp reports the capacity and what ended it', () => {
  const steps = [
    { rate: 100, perSecond: 99, p99Ms: 12, errorRate: 0, missed: null },
    { rate: 150, perSecond: 66.7, p99Ms: 15, errorRate: 0.5555, missed: 'limits' },
  ] as const;
  const thresholds = [{ name: 'share of failed requests', limit: 0.01, found: 0.5555, met: false }];
  const report = reportOf({ thresholds, capacity: { rate: 100, steps } });
  for (const text of [summary(report), reportPage(report)]) {
    assert.match(text, /share of failed requests: 55\.55 % of at most 1\.00 %/);
    assert.match(text, /good per s.*66\.7/s);
    assert.match(text, /Capacity: 100 requests\/s\. At 150 requests\/s, limits refused the load/);
  }
});

test('beyond capacity, the rate is the one that was served, and the plots show the late responses', () => {
  for (const isInterrupted of [false, true]) {
    const recorder = new Recorder(0, isInterrupted ? 60 : 4);
    if (isInterrupted) recorder.endLoadAt(4);
    for (let i = 1; i <= 160; i++) {
      recorder.add({ name: 'web page', latencyMs: 75 * i, endedMs: 100 * i, failure: undefined });
    }
    const run = { options: { loop: { kind: 'open', rate: 40 }, maxErrorRate: 0 }, profile: {}, target: {} };
    const { seconds, succeeded, perSecond, slices } = buildReport(run, { recorder, checks: [] });
    assert.deepEqual([seconds, succeeded, perSecond], [4, 160, 10]);
    const [, points = ''] = /<polyline points="([^"]*)"/.exec(reportPage(reportOf({ seconds, slices }))) ?? [];
    assert.equal(new Set(points.split(' ').map((point) => point.split(',')[0])).size, 16);
  }
});
