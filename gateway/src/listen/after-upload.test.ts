import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { beforeEach, mock, test } from 'node:test';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { afterUpload } from './after-upload.ts';

const second = 1_000;
let stream: Duplex;
beforeEach(() => {
  mock.timers.reset();
  mock.timers.enable({ apis: ['setInterval'] });
  stream = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  afterUpload(stream, () => stream.end());
});

test('the response ends when the client has stopped sending', () => {
  mock.timers.tick(second);
  assert.ok(stream.writableEnded);
});

test('not while the client sends, but after the last part of its request', async () => {
  for (let part = 0; part < 20; part++) {
    stream.push('part');
    await eventLoopRound();
    mock.timers.tick(second / 10);
  }
  assert.ok(!stream.writableEnded);
  stream.push(null);
  await once(stream, 'end');
  assert.ok(stream.writableEnded);
});
