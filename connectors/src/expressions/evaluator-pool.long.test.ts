import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codeBlock } from '@grapevine/test/fixtures/code-blocks.ts';
import { parse } from 'yaml';
import { EvaluatorPool } from './evaluator-pool.ts';

const pool = new EvaluatorPool();
const { signal } = new AbortController();
const message = {
  text: '{}',
  topic: 'orders',
  key: 'o-1',
  headers: { region: 'eu' },
  author: 'ada',
  timeMs: 86_400_000,
  seed: 'a',
};

function verdictOf(expressions, changes = {}) {
  return pool.evaluatorOf({ timeoutMs: 10_000, ...expressions })({ ...message, ...changes }, signal);
}
const textOf = async (body, changes) => (await verdictOf({ body }, changes)).body.text;
const reasonOf = async (body, changes) => (await verdictOf({ body }, changes)).reason;

test('a filter sees the body and the other parts of a message, and no result counts as false', async () => {
  const filter = 'total > 100 and $headers.region = "eu" and $topic & $key & $author = "orderso-1ada"';
  assert.deepEqual(await verdictOf({ filter }, { text: '{"total":101}' }), { kind: 'unchanged' });
  assert.deepEqual(await verdictOf({ filter, body: '$error("unused")' }, { text: '{"total":1}' }), {
    kind: 'filtered',
  });
  assert.deepEqual(await verdictOf({ filter: 'missing' }), { kind: 'filtered' });
  assert.deepEqual(await verdictOf({ filter: 'items' }, { text: '{"items":[]}' }), { kind: 'filtered' });
});

test('a body that is not JSON is a string, a string becomes text, and the deletion of a key stays empty', async () => {
  const body = async (expression) => (await verdictOf({ body: expression }, { text: '4 crates' })).body;
  assert.deepEqual(await body('{"note": $}'), { text: '{"note":"4 crates"}', contentType: 'application/json' });
  assert.deepEqual(await body('$uppercase($)'), { text: '4 CRATES', contentType: 'text/plain; charset=utf-8' });
  assert.deepEqual(await verdictOf({ body: '{"note": $}' }, { text: '' }), { kind: 'unchanged' });
});

test('bytes are a string, even if their base64 looks like JSON', async () => {
  const headers = { 'content-transfer-encoding': 'base64' };
  for (const text of ['1234', 'true']) assert.equal(await textOf('$type($)', { text, headers }), 'string');
});

test('the example of the guide gives whole cents, and leaves out orders without a total', async () => {
  const { jsonata } = parse(codeBlock('docs/how-to/bridge.md', 'yaml', 'large-orders:')).bridge.routes['large-orders'];
  assert.equal(JSON.parse((await verdictOf(jsonata, { text: '{"total":139.95}' })).body.text).cents, 13_995);
  assert.deepEqual(await verdictOf(jsonata, { text: '{"total":null}' }), { kind: 'filtered' });
});

test('a function can call itself 500 times', async () => {
  assert.equal(await textOf('($f := function($n) { $n = 0 ? 0 : 1 + $f($n - 1) }; $f(500))'), '500');
});

test('integers that a double would change keep their digits as strings', async () => {
  const text = '[9007199254740991,9007199254740993,-9007199254740993,1e999,1e30,0.5]';
  assert.equal(
    await textOf('$', { text }),
    '[9007199254740991,"9007199254740993","-9007199254740993","1e999",1e+30,0.5]',
  );
});

test('time and random numbers depend only on the message', async () => {
  assert.equal(
    await textOf('[$now(), $millis(), $toMillis("03", "[H]")]'),
    '["1970-01-02T00:00:00.000Z",86400000,97200000]',
  );
  const random = '[$random(), $random(), $shuffle([1..20])]';
  const first = await textOf(random);
  assert.notEqual(JSON.parse(first)[0], JSON.parse(first)[1]);
  assert.notEqual(await textOf(random, { seed: 'b' }), first);
  assert.equal(await textOf(random), first);
  assert.match(await reasonOf('$now()', { timeMs: undefined }), /does not record its time/);
});

test('a failure names the option and the reason', async () => {
  assert.match(
    (await verdictOf({ filter: '"a" + 1', body: '1' })).reason,
    /^jsonata\.filter: .* at character 5 \[T2001]$/,
  );
  assert.match((await verdictOf({ filter: 'true', body: 'missing' })).reason, /^jsonata\.body: .* no result/);
  assert.match(await reasonOf('{"f": function($x) { $x }}'), /contains a function/);
  assert.match(await reasonOf('{"f": $sum}'), /contains a function/);
  assert.match(await reasonOf('[1/0]'), /number Infinity/);
  assert.match(await reasonOf('($f := function($n) { 1 + $f($n) }; $f(1))'), /Stack overflow/);
  assert.match(await reasonOf('[1..9000000]'), /maximum sequence length/);
  assert.match(await reasonOf('$pad("", 1048577)'), /has 1048577 bytes/);
  assert.match(await reasonOf('$', { text: `${'['.repeat(100_000)}${']'.repeat(100_000)}` }), /call stack/);
});

test('a slow regular expression and an endless loop end at the limit of time, and the next message is evaluated', async () => {
  const body = '$ = "loop" ? ($f := function() { $f() }; $f()) : $contains($, /^(a+)+$/)';
  const evaluate = pool.evaluatorOf({ body, timeoutMs: 200 });
  const texts = [`${'a'.repeat(60)}!`, 'loop', 'aa'];
  const verdicts = await Promise.all(texts.map((text) => evaluate({ ...message, text }, signal)));
  const late = 'jsonata: took more than 200 ms of CPU time';
  assert.deepEqual(
    verdicts.map(({ reason, body }) => reason ?? body.text),
    [late, late, 'true'],
  );
});

test('an expression that needs too much memory fails', async () => {
  const doubled = '$reduce([1..28], function($text, $_) { $text & $text }, "€")';
  assert.match(await reasonOf(`$contains(${doubled}, "x")`), /more memory/);
});

test('slow messages of one route do not hold up another route, and are not evaluated once theirs has stopped', async () => {
  const stopping = new AbortController();
  const slow = pool.evaluatorOf({ body: '($f := function() { $f() }; $f())', timeoutMs: 200 });
  const waiting = Promise.allSettled(Array.from({ length: 50 }, () => slow(message, stopping.signal)));
  assert.equal(await textOf('1 + 1'), '2');
  stopping.abort();
  assert.ok((await waiting).filter(({ status }) => status === 'rejected').length > 25);
});

test('more routes than processes take turns', async () => {
  const numbers = ['1', '2', '3', '4', '5'];
  assert.deepEqual(await Promise.all(numbers.map((number) => textOf(number))), numbers);
});
