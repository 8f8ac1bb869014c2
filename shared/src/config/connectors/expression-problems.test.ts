import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkExpressions, loadConfig, requireValidExpressions } from '../load.ts';

function configWith(body: string) {
  const routes = { a: { direction: 'out', topics: ['a'], to: { topic: 'b' }, jsonata: { body } } };
  const sources = { file: 'grapevine.yaml', text: JSON.stringify({ bridge: { routes } }), environment: {} };
  return [loadConfig(sources), sources];
}

test('the check finds functions that do not exist, but a service still starts with them', async () => {
  for (const body of [
    '$upperCase(name)',
    '{"a": items[$upperCase(name) = "A"]}',
    'name ~> $upperCase',
    '$upperCase(?)',
  ]) {
    const [problem] = await checkExpressions(...configWith(body));
    assert.match(problem?.message, /jsonata\.body: there is no function \$upperCase at character \d+/, body);
    await requireValidExpressions(...configWith(body));
  }
});

test('the check accepts built-in functions, and those that the expression defines', async () => {
  const bodies = [
    '$uppercase(name) & $now() & $millis() ~> $trim',
    '($twice := function($f, $x) { $f($f($x)) }; $twice($abs, 1))',
    '[$sum]@$f.$f([1])',
    '[$sum].$([1])',
    '$ ~> |items|{"a": /x/}|',
  ];
  for (const body of bodies) assert.deepEqual(await checkExpressions(...configWith(body)), [], body);
});
