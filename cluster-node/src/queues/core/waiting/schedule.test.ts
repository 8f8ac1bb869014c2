import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Schedule } from './schedule.ts';

test('scheduled messages that have left the memory do not stay in the schedule until their time', () => {
  const schedule = new Schedule(true);
  const now = { wallMs: 0, monotonicMs: 0 };
  const messageAt = (seq) => ({
    position: { origin: 'a', seq, hlc: BigInt(seq), priority: 1 },
    runMs: 1_000,
    retryMs: 0,
  });
  const kept = messageAt(0);
  schedule.add(kept, now);
  for (let seq = 1; seq < 50_000; seq++) {
    const message = messageAt(seq);
    schedule.add(message, now);
    message.state = 'gone';
  }
  assert.ok(schedule.postponed < 5_000, `${schedule.postponed} are left`);
  assert.equal(schedule.take({ ...now, wallMs: 1_000 }), kept);
});

for (const end of ['add', 'remove']) {
  test(`a repeated message waits while a worker has the one that it replaces, until ${end}`, () => {
    const schedule = new Schedule(false);
    const now = { wallMs: 10, monotonicMs: 0 };
    const [old, next, other] = ['a', 'a', 'b'].map((series, seq) => ({
      position: { origin: 'a', seq, hlc: BigInt(seq), priority: 1, repetition: { series } },
      runMs: seq,
      retryMs: 0,
    }));
    for (const message of [old, next, other]) schedule.add(message, now);
    assert.deepEqual([schedule.take(now), schedule.take(now), schedule.take(now)], [old, other, undefined]);
    assert.deepEqual(schedule.explain(next, now), { kind: 'key', behind: { origin: 'a', seq: 0 } });
    old.runMs = 20;
    schedule[end](old, now);
    assert.equal(schedule.take(now), next);
  });
}

for (const retryMs of [0, 1_000]) {
  test(`removed messages that were due in ${retryMs} ms leave the schedule, although none is taken`, () => {
    const schedule = new Schedule(false);
    const now = { wallMs: 0, monotonicMs: 0 };
    let visits = 0;
    for (let seq = 0; seq < 20_000; seq++) {
      const message = { position: { origin: 'a', seq, hlc: BigInt(seq), priority: 1 }, runMs: 0, retryMs };
      schedule.add(message, now);
      schedule.remove(message, now);
      Object.defineProperty(message, 'state', {
        get() {
          visits++;
          return 'gone';
        },
      });
    }
    visits = 0;
    assert.equal(schedule.take({ ...now, monotonicMs: retryMs }), undefined);
    assert.ok(visits < 5_000, `${visits} were left`);
  });
}
