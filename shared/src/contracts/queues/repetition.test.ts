import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { Cron } from 'croner';
import { nextRunMs } from './repetition.ts';

function runs(cron, timezone, after, count) {
  let atMs = Date.parse(after);
  return Array.from({ length: count }, () => {
    atMs = nextRunMs({ cron, timezone }, atMs);
    return new Date(atMs).toISOString().slice(5, 16);
  });
}

test('each listed time of day has one run when the clocks change', () => {
  const berlin = (cron, after) => runs(cron, 'Europe/Berlin', after, 3);
  assert.deepEqual(berlin('30 2,14 * * *', '2027-03-27T23:00Z'), ['03-28T01:00', '03-28T12:30', '03-29T00:30']);
  assert.deepEqual(berlin('30 2,14 * * *', '2027-10-30T22:00Z'), ['10-31T00:30', '10-31T13:30', '11-01T01:30']);
  assert.deepEqual(berlin('30 1-3 * * *', '2027-10-30T22:00Z'), ['10-30T23:30', '10-31T00:30', '10-31T02:30']);
});

test('an interval keeps its length when the clocks change', () => {
  const hourly = runs('30 * * * *', 'Europe/Berlin', '2027-10-31T00:00Z', 3);
  assert.deepEqual(hourly, ['10-31T00:30', '10-31T01:30', '10-31T02:30']);
});

for (const [cron, same] of [
  ['0/15 * * * *', '0,15,30,45 * * * *'],
  ['0 5/6 * * *', '0 5,11,17,23 * * *'],
  ['0 22-2 * * *', '0 22,23,0,1,2 * * *'],
  ['0 12,21-3/2 * * *', '0 12,21,23,1,3 * * *'],
  ['58-1 0 0 * * *', '58,59,0,1 0 0 * * *'],
  ['0 0 30-2 * *', '0 0 30,31,1,2 * *'],
  ['0 0 1 Nov-FEB *', '0 0 1 11,12,1,2 *'],
  ['0 0 * * fri-mon', '0 0 * * 5,6,0,1'],
  ['0 0 * * fri-sun', '0 0 * * 5,6,0'],
  ['0 0 * * 7-2', '0 0 * * 0,1,2'],
  ['0 0 1-7 * +sat-mon', '0 0 1-7 * +6,0,1'],
]) {
  test(`${cron} means ${same}`, () => {
    assert.deepEqual(runs(cron, 'UTC', '2030-01-01T00:00Z', 20), runs(same, 'UTC', '2030-01-01T00:00Z', 20));
  });
}

test('a range with an impossible end or step is refused', () => {
  for (const cron of ['0 24-2 * * *', '0 0 5-0 * *', '0 22-2/0 * * *', '0 0 * * 8-1', '0 0 * dec-mon *']) {
    assert.throws(() => nextRunMs({ cron, timezone: 'UTC' }, 0), /CronPattern/, cron);
  }
});

test('the search for a run takes few steps, even if the time is far away or never comes', () => {
  const { UTC } = Date;
  const never = Number.POSITIVE_INFINITY;
  try {
    for (const [cron, expected] of [
      ['0 0 1 * +0-6#5', never],
      ['0 0 0 1 * +0-6#5 1-9999', never],
      ['0 0 0 29 2 +0-6#5 2031/4,9996', Date.parse('9996-02-28T23:00Z')],
      // The hour that is skipped each spring.
      ['* * 2 25-31 3 +sun', never],
    ]) {
      let steps = 0;
      Date.UTC = (...parts) => (++steps > 50_000 ? assert.fail(`${cron} takes too many steps`) : UTC(...parts));
      assert.equal(nextRunMs({ cron, timezone: 'Europe/Berlin' }, Date.parse('2030-01-01T00:00Z')), expected, cron);
    }
  } finally {
    Date.UTC = UTC;
  }
});

test('the search finds the same run as the library by itself', async () => {
  const crons = fc.oneof(
    { arbitrary: fc.constantFrom('@yearly', '@daily', '30 2 * * *', '* * * * *', '0 0 29 2 +mon'), weight: 1 },
    {
      arbitrary: fc
        .tuple(
          fc.constantFrom('0', '*', '10,40', '*/25', '59'),
          fc.constantFrom('0', '*', '30', '15,59', '*/20'),
          fc.constantFrom('0', '*', '2', '1-3', '23'),
          fc.constantFrom('*', '*', '1', '31', 'L', 'LW', '15W', '25-31'),
          fc.constantFrom('*', '*', '1', '2', '3,10', '12'),
          fc.constantFrom('*', '*', 'sun', '+fri', '1#5', '0L'),
          fc.constantFrom('', '', '*', '2030', '2031,2099'),
        )
        .map((fields) => fields.join(' ').trim()),
      weight: 6,
    },
  );
  const zones = fc.constantFrom('UTC', 'Europe/Berlin', 'Pacific/Kiritimati', 'Pacific/Pago_Pago', '+05:30');
  const moments = ['2030-03-31T01:00Z', '2030-10-27T01:00Z', '2031-01-01T00:00Z'].map(Date.parse);
  const offsets = fc.oneof(...[70_000, 7_200_000, 86_400_000].map((max) => fc.integer({ min: -max, max })));
  await fc.assert(
    fc.property(crons, zones, fc.constantFrom(...moments), offsets, (cron, timezone, atMs, offsetMs) => {
      const library = new Cron(cron, { timezone, fixedTimeRule: 'no-wildcard', sloppyRanges: true });
      const expected = library.nextRun(new Date(atMs + offsetMs))?.getTime() ?? Number.POSITIVE_INFINITY;
      assert.equal(nextRunMs({ cron, timezone }, atMs + offsetMs), expected);
    }),
    { numRuns: 150 },
  );
});

test('spellings of one time zone share a formatter, which the library keeps for ever', (t) => {
  const next = (timezone) => nextRunMs({ cron: '0 8 * * *', timezone }, 0);
  const first = next('Asia/Tokyo');
  const { mock } = t.mock.method(Intl, 'DateTimeFormat');
  assert.deepEqual(['aSIA/tokyo', 'ASIA/TOKYO'].map(next), [first, first]);
  assert.equal(mock.callCount(), 0);
});
