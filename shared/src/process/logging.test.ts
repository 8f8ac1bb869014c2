import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createLogger } from './logging.ts';

it('gives every line its own time, also after the clock was set back', (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const logged: string[] = [];
  const destination = { write: (line: string) => void logged.push(JSON.parse(line).time) };
  const logger = createLogger({ name: 'test', level: 'info', destination });
  const times = ['59.007', '59.040', '59.999', '58.000'].map((seconds) => `2026-12-31T23:59:${seconds}Z`);
  for (const time of [...times, '2027-01-01T00:00:00.000Z']) {
    t.mock.timers.setTime(Date.parse(time));
    logger.info('a line');
    assert.equal(logged.at(-1), time);
  }
});
