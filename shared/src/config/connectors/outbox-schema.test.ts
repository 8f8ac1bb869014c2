import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkConfig } from '../load.ts';

const url = 'postgres://bridge@db.example.org/shop';
const route = (postgres, rest) => ({ direction: 'in', topic: 'a', postgres: { url, ...postgres }, ...rest });

function problemsOf(...routes) {
  const { problems } = checkConfig({ text: JSON.stringify({ bridge: { routes: { ...routes } } }), environment: {} });
  return problems.map(({ message }) => message).join('\n');
}

test('a route from an outbox that cannot work is rejected with the reason', () => {
  assert.equal(problemsOf(route({ url: `${url}?sslmode=verify-full`, tls: {} }, { start: 'all' })), '');
  assert.equal(problemsOf(route({ url: `${url}?sslmode=require`, tls: {} })), '');
  assert.equal(problemsOf(route({ url: 'postgres://DOMAIN\\bridge@db.example.org/shop' })), '');
  const cases = [
    [route({ url: 'db.example.org' }), /expected postgres:\/\/user@host/],
    [route({ url: 'postgres://db.example.org/shop' }), /expected postgres:\/\/user@host/],
    [route({ url: 'postgres://bridge@db.example.org' }), /expected postgres:\/\/user@host/],
    [route({ url: 'postgres://bridge@db.example.org/%ff' }), /expected postgres:\/\/user@host/],
    [route({ url: 'postgres://bridge:secret@db.example.org/shop' }), /expected no password in the URL/],
    [route({ url: `${url}?sslmode=prefer` }), /expected no parameter except sslmode=verify-full/],
    [route({ tls: { caFile: 'ca.pem' } }), /expected \?sslmode=verify-full/],
    [route({ table: 'ä'.repeat(32) }), /at most 63 bytes/],
    [route({}, { start: 'new' }), /every row of an outbox is published/],
    [route({}, { redis: { url: 'redis://cache.example.org', key: 'a' } }), /expected nats, redis or postgres/],
  ];
  for (const [one, expected] of cases) assert.match(problemsOf(one), expected);
});

test('a route may not delete from a table that another one reads', () => {
  const deleting = route({ keepSeconds: 60 });
  assert.equal(problemsOf(deleting, route({ table: 'other' }), route({ table: 'other' })), '');
  const same = route({ url: 'postgresql://other@db.example.org:5432/shop' });
  assert.match(problemsOf(deleting, same), /expected no keepSeconds for a table that several routes read/);
});
