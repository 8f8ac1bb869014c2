import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ExecutionResult, GraphQLError } from 'graphql';
import type { ResultType } from './accepted-types.ts';
import { graphQLErrorOf, presentErrors, presentResult } from './graphql-errors.ts';

const report = (_code: ErrorCode, cause?: unknown): void => assert.equal(cause, undefined);

test('an unexpected error becomes INTERNAL, and its cause is only logged', () => {
  const cause = new TypeError('the password is hunter2');
  const reported: unknown[] = [];
  const located = new GraphQLError(cause.message, { path: ['topics'], originalError: cause });
  const { errors } = presentResult({ errors: [located] }, 'application/graphql-response+json', (_code, cause) =>
    reported.push(cause),
  );
  assert.deepEqual(reported, [cause]);
  assert.equal(errors?.[0]?.extensions['code'], 'INTERNAL');
  assert.equal(errors?.[0]?.extensions['retryable'], true);
  assert.equal(errors?.[0]?.extensions.http?.status, 500);
  assert.deepEqual(errors?.[0]?.path, ['topics']);
  assert.doesNotMatch(JSON.stringify(errors), /hunter2/);
});

test('an error before execution that does not come from GraphQL is unexpected too', () => {
  const reported: unknown[] = [];
  const wrapped = new GraphQLError('boom', { originalError: new Error('boom') });
  const { errors } = presentResult({ errors: [wrapped] }, 'application/graphql-response+json', (error) =>
    reported.push(error),
  );
  assert.equal(errors?.[0]?.extensions['code'], 'INTERNAL');
  assert.equal(reported.length, 1);
});

test('a shortened message has no half of a surrogate pair', () => {
  const long = new GraphQLError(`x${'🍇'.repeat(1_000)}`, { extensions: { code: 'GRAPHQL_VALIDATION_FAILED' } });
  const message = presentErrors({ errors: [long] }, report).errors?.[0]?.message ?? '';
  assert.ok(message.endsWith('…') && message.isWellFormed());
});

const response = 'application/graphql-response+json';
const statuses: readonly (readonly [string, ExecutionResult['data'], ResultType, number])[] = [
  // Nothing was executed.
  ['FORBIDDEN', undefined, response, 403],
  ['FORBIDDEN', undefined, 'application/json', 200],
  ['FORBIDDEN', undefined, 'text/event-stream', 200],
  // The request is no GraphQL over HTTP.
  ['METHOD_NOT_ALLOWED', undefined, response, 405],
  ['METHOD_NOT_ALLOWED', undefined, 'application/json', 405],
  ['METHOD_NOT_ALLOWED', undefined, 'text/event-stream', 200],
  // Fields failed, one of them so that nothing is left.
  ['NOT_YET', null, response, 200],
  ['NOT_YET', null, 'application/json', 200],
  ['NOT_YET', { a: null }, response, 200],
];
for (const [code, data, type, status] of statuses) {
  test(`${code} with data ${JSON.stringify(data)} has the status ${status} as ${type}`, () => {
    const refused = new GraphQLError('x', { originalError: new GrapevineError(code as ErrorCode, 'x') });
    const { errors } = presentResult({ errors: [refused], ...(data === undefined ? {} : { data }) }, type, report);
    assert.equal(errors?.[0]?.extensions.http?.status, status);
  });
}

test('a result without errors is returned unchanged', () => {
  const result = { data: { a: 1 } };
  assert.equal(presentResult(result, 'application/graphql-response+json', report), result);
});

test('messages that quote the request have a limited length', () => {
  const long = 'x'.repeat(100_000);
  const mistake = new GraphQLError(`Cannot query field "${long}".`);
  const refused = new GraphQLError('x', { path: ['a'], originalError: new GrapevineError('NOT_FOUND', long) });
  const { errors } = presentResult({ errors: [mistake, refused] }, 'application/graphql-response+json', report);
  assert.deepEqual(
    errors?.map(({ message }) => message.length),
    [1_001, 1_001],
  );
});

test('a client that has disconnected is no error of the server', () => {
  const error = new GraphQLError('aborted', { path: ['topics'], originalError: AbortSignal.abort().reason });
  const reported: unknown[] = [];
  presentErrors({ data: null, errors: [error] }, (code) => reported.push(code));
  assert.deepEqual(reported, []);
});

test('a refusal outside a resolver keeps the seconds to wait', () => {
  const refusal = graphQLErrorOf(new GrapevineError('RATE_LIMITED', 'x', { retryAfterSeconds: 7 }));
  const { errors } = presentResult({ errors: [refusal] }, response, report);
  assert.equal(errors?.[0]?.extensions['retryAfter'], 7);
  assert.deepEqual(errors?.[0]?.extensions.http, { status: 429, headers: { 'retry-after': '7' } });
});

test('only a refused method names the allowed methods', () => {
  const allowedBy = (status: number) => {
    const error = new GraphQLError('no', { extensions: { http: { status, headers: { Allow: 'POST' } } } });
    return presentResult({ errors: [error] }, 'application/json', report).errors[0].extensions.http.headers.Allow;
  };
  assert.deepEqual([allowedBy(405), allowedBy(400)], ['POST', undefined]);
});
