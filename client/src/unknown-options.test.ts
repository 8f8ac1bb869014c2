import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from './connect.ts';

const settings = {
  url: 'http://gateway.invalid',
  token: 'token',
  fetch: async () => Response.json({}, { status: 403 }),
};

test('an unknown option causes one warning, and the call continues', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const warnings = () => warn.mock.calls.map(({ arguments: [text] }) => text);
  const grapevine = connect({ ...settings, onConection: () => {} });
  t.after(() => grapevine.close());
  const signal = AbortSignal.abort();
  const queue = grapevine.queue('invoices');
  for (let round = 0; round < 2; round++) await queue.work(() => {}, { concurency: 5, timeout: 100, signal });
  await queue.work(() => {}, { concurrency: 5, timeoutMs: 100, absent: undefined, signal });
  assert.deepEqual(warnings(), [
    'Grapevine ignores the unknown option onConection; expected url, token, subject, issuer, onConnection, fetch, WebSocket, encryption.',
    'Grapevine ignores the unknown option concurency; expected concurrency, signal, onLeaseLost, onError, timeoutMs, keepSealed.',
    'Grapevine ignores the unknown option timeout; expected concurrency, signal, onLeaseLost, onError, timeoutMs, keepSealed.',
  ]);

  const calls = {
    limit: (options) => grapevine.messages('a', options),
    before: (options) => grapevine.count('a', options),
    from: (options) => grapevine.subscribe('a', options),
    key: (options) => grapevine.erasures('a', options),
    filter: (options) => grapevine.state('a', options),
    ordered: (options) => grapevine.publishAll([], options),
    ack: (options) => grapevine.erase('0'.repeat(64), options),
    status: (options) => grapevine.presence('a', options),
    store: (options) => grapevine.outbox(options),
    timeoutMs: (options) => queue.job('0'.repeat(64)).result(options),
  };
  for (const [name, call] of Object.entries(calls)) {
    // Only the warning matters, not how a call ends without a gateway.
    await Promise.try(call, { signal, [name]: 1 }).catch(() => {});
    assert.match(warnings().at(-1), new RegExp(`option ${name};`));
  }
});
