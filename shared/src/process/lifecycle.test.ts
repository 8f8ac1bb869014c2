import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { pino } from 'pino';
import { runUntilSignalled } from './lifecycle.ts';

test('the deadline of a stop leaves open requests their time', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const codes: number[] = [];
  const port = Object.assign(new EventEmitter(), { ppid: 1, env: {}, exit: (code) => codes.push(code) });
  const hanging = { name: 'server', stop: () => new Promise(() => {}) };
  runUntilSignalled([hanging], pino({ level: 'silent' }), port, undefined, 30_000);
  port.emit('SIGTERM');
  const codesAfter = async (ms: number): Promise<number[]> => {
    t.mock.timers.tick(ms);
    await turn();
    return codes;
  };
  assert.deepEqual(await codesAfter(30_000), []);
  assert.deepEqual(await codesAfter(4_000), [1]);
});
