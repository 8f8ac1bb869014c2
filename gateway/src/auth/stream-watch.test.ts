import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { StreamWatch } from './stream-watch.ts';

test('a stream ends when its key is removed while those of an issuer are not known', async (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const refusal = new GrapevineError('UNAVAILABLE', 'The token cannot be checked yet.');
  const streams = new StreamWatch({ verify: () => Promise.reject(refusal) } as never, {} as never);
  const ended = Promise.withResolvers();
  streams.watch({ credential: { token: 'a' }, identity: { subject: 'ada', scopes: [] }, endStream: ended.resolve });
  context.mock.timers.tick(1_000);
  assert.equal(await ended.promise, refusal);
});
