import assert from 'node:assert/strict';
import { test } from 'node:test';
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
