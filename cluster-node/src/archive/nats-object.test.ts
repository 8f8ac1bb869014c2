import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JetStreamApiError } from '@nats-io/jetstream';
import { readNatsObject } from './nats-object.ts';

function readWhileLeaderFails(code: number) {
  const error = new JetStreamApiError({ code, err_code: 0, description: 'refused' });
  const manager = { streams: { getMessage: () => Promise.reject(error) }, direct: { getMessage: async () => null } };
  return readNatsObject({ name: 'history', manager }, 'absent');
}

test('any server is asked if the bucket has no leader, but not after another refusal', async () => {
  assert.equal(await readWhileLeaderFails(503), undefined);
  await assert.rejects(readWhileLeaderFails(404), /refused/);
});
