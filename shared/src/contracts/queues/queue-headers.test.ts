import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { topicNameSchema } from '../messages/topic-name.ts';
import { deadLetterTopic, deliveryOf, deliveryProblem, isDeadLetterTopic, repetitionOf } from './queue-headers.ts';
import { nextRunMs } from './repetition.ts';

const publishedMs = Date.parse('2030-01-01T00:00:00Z');

describe('the headers for work queues', () => {
  it('say when and how urgently a message is delivered', () => {
    const delivery = (headers: Record<string, string>) => {
      assert.equal(deliveryProblem(headers), undefined);
      const { priority, deliverAtMs } = deliveryOf(headers, publishedMs);
      return [priority, deliverAtMs === 0 ? undefined : new Date(deliverAtMs).toISOString()];
    };
    const sameMoment = [
      '2030-01-02T08:00:00Z',
      ' 2030-01-02T09:00+01:00 ',
      '2030-01-02 08:00:00z',
      'Wed, 02 Jan 2030 08:00:00 GMT',
      'Wed Jan 02 2030 09:00:00 GMT+0100',
      'January 2, 2030 8:00 AM UTC',
      'Jan  2 08:00:00 2030 GMT',
      '2030/01/02 03:00 -0500',
      '2030-01-02 08:00:00.000 +0000 UTC',
    ];
    for (const time of sameMoment) {
      assert.deepEqual(delivery({ 'grapevine-deliver-at': time }), [1, '2030-01-02T08:00:00.000Z'], time);
    }
    assert.deepEqual(delivery({ 'grapevine-deliver-at': '2030-02-01' }), [1, '2030-02-01T00:00:00.000Z']);
    assert.deepEqual(delivery({ 'grapevine-delay-ms': '1500', 'grapevine-priority': 'High' }), [
      0,
      '2030-01-01T00:00:01.500Z',
    ]);
    assert.deepEqual(delivery({ 'grapevine-delay-ms': '0', other: 'x' }), [1, undefined]);
  });

  it('repeat a message at the times of a cron expression', () => {
    const headers = { 'grapevine-cron': '0 8 * * mon-fri', 'grapevine-timezone': 'Europe/Berlin' };
    assert.equal(deliveryProblem(headers), undefined);
    const repetition = repetitionOf(headers);
    assert.ok(repetition);
    // A Friday after eight o'clock, before the clocks change.
    const nextMs = nextRunMs(repetition, Date.parse('2030-03-29T12:00:00Z'));
    assert.equal(new Date(nextMs).toISOString(), '2030-04-01T06:00:00.000Z');
    const problems = [
      [{ cron: '61 * * * *' }, /^grapevine-cron: Invalid value for minute: 61$/],
      [{ cron: 'daily' }, /^grapevine-cron: .*five.* are required$/],
      [{ cron: '0 0 31 2 *' }, /^grapevine-cron: this time never comes$/],
      [{ cron: '2040-01-01T00:00:00' }, /^grapevine-cron: expected a cron expression such as 0 8 \* \* \*, found /],
      [
        { cron: `0 0 8 * * * ${'1/1,'.repeat(9)}1/1` },
        /^grapevine-cron: expected at most 4 ranges of years, found 10$/,
      ],
      [{ timezone: 'Berlin' }, /^grapevine-timezone: expected a name such as Europe\/Berlin, found "Berlin"$/],
    ] as const;
    for (const [invalid, expected] of problems) {
      const { cron, timezone } = { cron: '0 8 * * *', timezone: 'UTC', ...invalid };
      const problem = deliveryProblem({ 'grapevine-cron': cron, 'grapevine-timezone': timezone });
      assert.match(problem ?? '', expected);
    }
  });

  it('name a time zone that has one meaning', () => {
    const problem = (zone) => deliveryProblem({ 'grapevine-cron': '0 8 * * *', 'grapevine-timezone': zone });
    for (const zone of ['', ' ', 'BST', 'ist', 'CST', 'EST'])
      assert.match(problem(zone), /^grapevine-timezone: /, zone);
    for (const zone of ['utc', 'GMT', 'CET', 'Japan', 'EST5EDT', '+05:30'])
      assert.equal(problem(zone), undefined, zone);
  });

  it('can name the month first if the day cannot be a month', () => {
    assert.equal(deliveryProblem({ 'grapevine-deliver-at': '03/25/2040 08:00 UTC' }), undefined);
  });

  it('keep the time of a stored message, even if it is ambiguous', () => {
    const { deliverAtMs } = deliveryOf({ 'grapevine-deliver-at': '05.03.2040 08:00 UTC' }, publishedMs);
    assert.equal(deliverAtMs, Date.parse('2040-05-03T08:00Z'));
  });

  it('can have a time zone without a cron expression, as in release 0.1.0', () => {
    assert.equal(deliveryProblem({ 'grapevine-timezone': 'Europe/Berlin' }), undefined);
  });

  it('are rejected if they could mean different things, or nothing', () => {
    const invalid = {
      'grapevine-deliver-at': [
        'tomorrow',
        '2030-01-02T08:00:00',
        '1893456000',
        '',
        '2030-02-30T00:00:00Z',
        '2030-04-31',
        '05.03.2040 08:00 UTC',
        '05/03/2040 08:00 UTC',
        '05-03-2040',
        '5 Mar 40 08:00 GMT',
        '5-Mar-2040',
        '30 Feb 2040 08:00 GMT',
        'tomorrow 8 UTC',
        'Mar 5 08:00 UTC',
        '2040-03-05 08:00 EST UTC',
      ],
      'grapevine-delay-ms': ['5m', '-1', '1.5', ''],
      'grapevine-priority': ['urgent', '1', 'constructor', '__proto__'],
    };
    for (const [name, values] of Object.entries(invalid)) {
      for (const value of values)
        assert.match(deliveryProblem({ [name]: value }) ?? '', new RegExp(`^${name}: expected`));
    }
  });
});

it('the dead-letter topic of any group has a valid name of its own', () => {
  assert.equal(deadLetterTopic('x'.repeat(195)), `${'x'.repeat(195)}.dead`);
  const groups = ['a', 'b', 'c'].map((end) => 'x'.repeat(199) + end);
  const topics = groups.flatMap((group) => [deadLetterTopic(group), deadLetterTopic(deadLetterTopic(group))]);
  for (const topic of topics) assert.ok(topicNameSchema.safeParse(topic).success && isDeadLetterTopic(topic), topic);
  assert.equal(new Set(topics).size, topics.length);
});
