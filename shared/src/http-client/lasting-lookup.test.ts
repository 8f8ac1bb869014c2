import assert from 'node:assert/strict';
import dns from 'node:dns';
import { test } from 'node:test';
import { lastingAddresses } from './lasting-lookup.ts';

/** Replaces the system's resolver by one that responds only when the test says so. */
function fixture({ mock }, host) {
  const queries = [];
  mock.timers.enable({ apis: ['setTimeout'] });
  mock.method(dns, 'lookup', (_host, _options, callback) => queries.push(callback));
  const lookup = () =>
    lastingAddresses(host, {}).then(
      ([{ address }]) => address,
      ({ code }) => code,
    );
  const respond = (text) => queries.shift()(text.startsWith('E') ? { code: text } : null, [{ address: text }]);
  return { queries, lookup, respond };
}

test('a name keeps its last address while the resolver fails, but not once it is gone', async (context) => {
  const { lookup, respond } = fixture(context, 'failing.test');
  for (const [response, expected = response] of [
    ['EAI_AGAIN'],
    ['10.0.0.1'],
    ['10.0.0.2'],
    ['EAI_AGAIN', '10.0.0.2'],
    ['ENOTFOUND'],
    ['EAI_AGAIN'],
  ]) {
    const result = lookup();
    respond(response);
    assert.equal(await result, expected);
  }
});

test('a slow resolver gets one query at a time, and its late response counts', async (context) => {
  const { queries, lookup, respond } = fixture(context, 'slow.test');
  const first = lookup();
  context.mock.timers.tick(5_000);
  respond('10.0.0.1');
  assert.equal(await first, '10.0.0.1');
  for (const last of ['10.0.0.1', '10.0.0.2']) {
    const result = lookup();
    context.mock.timers.tick(200);
    assert.deepEqual([await result, await lookup(), queries.length], [last, last, 1]);
    respond('10.0.0.2');
  }
});
