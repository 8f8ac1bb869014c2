import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routeList } from './route-schema.ts';

const routeWith = (options) => [{ name: 'a', path: '/', upstream: 'a', scopes: 'authenticated', ...options }];
const problemOf = (options) => routeList.safeParse(routeWith(options)).error?.issues[0].message;

test('the names of headers have no case in any option', () => {
  const optionsWith = (spell) => [
    { headers: { [spell('x-a')]: { equals: 'Value' } } },
    { forwardAuth: { upstream: 'a', copyHeaders: [spell('remote-user')] } },
    { apiKeyHeader: spell('x-a') },
    { claimHeaders: { [spell('x-a')]: 'Claim' } },
    { requestHeaders: { set: { [spell('x-a')]: 'Value' }, remove: [spell('x-b')] } },
    { responseHeaders: { set: { [spell('x-a')]: 'Value' }, remove: [spell('x-b')] } },
    { keepHeaders: [spell('host')] },
    { transparent: true, requestHeaders: { set: { [spell('host')]: 'a' } } },
    { cors: { origins: ['*'], requestHeaders: [spell('x-a')], exposedHeaders: [spell('x-b')] } },
  ];
  const parsed = (spell) => optionsWith(spell).map((options) => routeList.parse(routeWith(options)));
  assert.deepEqual(
    parsed((name) => name.toUpperCase()),
    parsed((name) => name),
  );
});

test('capitals neither free a reserved header, nor let a header have two values', () => {
  assert.match(problemOf({ requestHeaders: { remove: ['Grapevine-Identity'] } }), /the gateway’s own/);
  assert.match(problemOf({ forwardAuth: { upstream: 'a', copyHeaders: ['Cookie'] } }), /cannot be copied/);
  assert.notEqual(problemOf({ requestHeaders: { set: { 'Content-Length': '1' } } }), undefined);
  assert.match(problemOf({ responseHeaders: { set: { 'x-a': '1', 'X-A': '2' } } }), /x-a twice/);
});
