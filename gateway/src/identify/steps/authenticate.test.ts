import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { authenticate } from './authenticate.ts';

const invalid = () => new GrapevineError('UNAUTHENTICATED', 'invalid');

/** A gate of a route with sign-in, for a browser whose session fails with `code`. */
const gateOf = (code, location) => ({
  isFor: () => true,
  admit: () => Promise.reject(new GrapevineError(code, code)),
  signInFor: () => location,
});

/** Runs the step on a request. Returns what happens, in order. */
async function stepsOf({ headers = {}, gate, ...more }) {
  const steps = [];
  const verifiers = {
    tokens: { lookUp: (token) => (token === 'known' ? { identity: { subject: 'ada' } } : undefined) },
    apiKeys: {
      verify() {
        throw invalid();
      },
    },
  };
  const rates = { admit: async (limit) => steps.push(`charged as ${limit}`) };
  const context = { responseHeaders: [], setResponseHeader: (name) => steps.push(name), ...more };
  const response = { writeHead: (status) => ({ end: () => steps.push(status) }) };
  const next = () => steps.push(`passes as ${context.identity?.subject ?? 'nobody'}`);
  try {
    await authenticate(verifiers, rates, new Set(), gate)({ context, headers }, response, next);
  } catch ({ message }) {
    steps.push(message);
  }
  return steps;
}

const known = { authorization: 'Bearer known' };
const optional = { needsCaller: false };

test('a request passes without a caller only on a route that needs no caller', async () => {
  for (const [request, subject] of [
    [{ headers: known }, 'ada'],
    [{ headers: known, isAccepted: true }, 'ada'],
    [{ headers: known, verdict: optional }, 'ada'],
    [{ headers: known, gate: gateOf('UNAUTHENTICATED') }, 'ada'],
    [{ headers: known, verdict: { isPublic: true } }, 'nobody'],
    [{ isPreflight: true }, 'nobody'],
    [{ verdict: optional }, 'nobody'],
    [{ verdict: optional, headers: { authorization: 'Basic YTpi' } }, 'nobody'],
    [{ verdict: optional, gate: gateOf('UNAUTHENTICATED', '/sign-in') }, 'nobody'],
  ]) {
    assert.deepEqual(await stepsOf(request), [`passes as ${subject}`], JSON.stringify(request));
  }
});

test('every rejection is charged to the limit for anonymous callers, and says what to send', async () => {
  for (const [request, message] of [
    [{}, /in the header Authorization/],
    [{ isAccepted: true }, /in connectionParams/],
    [{ headers: { authorization: 'Token known' } }, /must read/],
    [{ headers: { ...known, 'x-api-key': 'other' } }, /not both/],
    [{ headers: { 'x-api-key': 'wrong' }, verdict: optional }, /^invalid/],
    [{ headers: { authorization: 'ApiKey wrong' } }, /^invalid/],
    [{ headers: { 'x-key': 'wrong' }, verdict: { ...optional, apiKeyHeader: 'x-key' } }, /^invalid/],
    [{ gate: gateOf('UNAUTHENTICATED') }, /^UNAUTHENTICATED/],
    [{ gate: gateOf('UNAVAILABLE', '/sign-in'), verdict: optional }, /^UNAVAILABLE/],
  ]) {
    const steps = await stepsOf(request);
    assert.match(steps.pop(), message);
    assert.deepEqual(steps, ['charged as anonymous', 'www-authenticate']);
  }
});

test('a redirect to the sign-in is charged to that limit too', async () => {
  assert.deepEqual(await stepsOf({ gate: gateOf('UNAUTHENTICATED', '/sign-in') }), ['charged as anonymous', 303]);
});
