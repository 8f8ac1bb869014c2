import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkConfig } from '../load.ts';

function problemsOf(route) {
  const extraRoutes = [{ name: 'page', path: '/page/{id}', scopes: 'public', ...route }];
  const { problems } = checkConfig({ text: JSON.stringify({ gateway: { extraRoutes } }), environment: {} });
  return problems.map(({ message }) => message).join('\n');
}
const withPart = (path) => ({ compose: { one: { path } } });

test('a composed route that cannot work is rejected with the reason', () => {
  const valid = withPart('/mobile/v1/topics/rooms%2F{id}/messages?limit={query.limit}&order=desc');
  assert.equal(problemsOf(valid), '');
  const many = Object.fromEntries(Array.from({ length: 17 }, (_, index) => [`p${index}`, { path: '/web/x' }]));
  const cases = [
    [withPart('/page/{id}'), /compose\.one\.path: the route page has no upstream/],
    [withPart('/nowhere'), /no route has this path/],
    [withPart('/{id}/graphql'), /no route has this path/],
    [withPart('/web/{user}'), /\/page\/\{id\} has no \{user\}/],
    [withPart('/web/../x'), /expected a path such as/],
    [withPart('/web/%2{id}'), /expected a path such as/],
    [withPart('/web/x?{id}=1'), /expected a path such as/],
    [{ compose: many }, /expected 1 to 16 parts/],
    [{ ...valid, upstream: 'web' }, /expected either upstream or redirect or compose/],
    [{ ...valid, methods: ['POST'] }, /methods: expected GET/],
    [{ ...valid, cache: true }, /cache: has no effect on a composed route/],
  ];
  for (const [route, expected] of cases) assert.match(problemsOf(route), expected);
});
