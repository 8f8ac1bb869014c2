import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { bodiesIn, describeBodies } from './bodies.ts';
import { readProfile } from './profile.ts';
import { Traffic } from './traffic.ts';

const read = (text: string | Buffer) => readProfile('-', { stdin: [Buffer.from(text)] });

const shop = `mix:
  web page: 3
sizes:
  - { bytes: 100, weight: 9 }
  - { bytes: 5000 }
topics:
  - { name: rooms/$RUN, count: 2, weight: 3 }
  - { name: news }
  - { name: unused, weight: 0 }
`;

test('topics and sizes are drawn by their weights', async () => {
  const traffic = new Traffic(await read(shop), '7', '', new SeededRandom(1));
  assert.deepEqual(traffic.topics, ['rooms/7/0', 'rooms/7/1', 'news']);
  assert.deepEqual(traffic.patterns, ['load/7/*', 'rooms/7/*', 'news']);
  const shareOf = (isHit) => Array.from({ length: 4_000 }, isHit).filter(Boolean).length / 4_000;
  assert.ok(Math.abs(shareOf(() => traffic.topic() === 'news') - 0.25) < 0.03);
  assert.ok(Math.abs(shareOf(() => traffic.message().body.length === 5_000) - 0.1) < 0.03);
});

test('a file from Windows is the same profile', async () => {
  const text = `\uFEFF${shop.replaceAll('\n', '\r\n')}`;
  for (const encoding of ['utf8', 'utf16le'])
    assert.deepEqual(await read(Buffer.from(text, encoding)), await read(shop));
});

test('errors name the cause', async () => {
  const mistakes = {
    'mix: { web pages: 1 }': /mix: found "web pages", expected web page, web publish/,
    'mix: { job: 0 }': /mix: expected at least one weight above 0/,
    'mix: { job: 50% }': /mix\.job: .*number/,
    'sizes: [{ bytes: 2000000 }]': /sizes\.0\.bytes/,
    'topics: [{ name: "rooms/*" }]': /topics\.0\.name: .*add count/,
    'topics: [{ name: a, count: 9000 }, { name: b, count: 9000 }]': /at most 10000 topics/,
    '{ bodies: a.txt, sizes: [{ bytes: 1 }] }': /either bodies or sizes/,
    '{ queue: { name: a }, mix: { web page: 1 } }': /mix: expected a weight for job/,
    'topic: []': /topic/,
    'mix: {}\nmix: {}': /line 2/,
  };
  for (const [text, message] of Object.entries(mistakes)) await assert.rejects(read(text), message, text);
});

test('each line of a file is a body, and a wrong one is named', () => {
  assert.deepEqual(bodiesIn(' a\r\n\r\n{\n', 'a.txt'), { texts: [' a', '{'], contentType: 'text/plain' });
  assert.throws(() => bodiesIn('{}\n\n{\n}', 'a.jsonl'), /a\.jsonl, line 3: expected a whole JSON value/);
  assert.throws(() => bodiesIn('é'.repeat(600_000), 'a.txt'), /line 1: found 1200000 bytes/);
  assert.throws(() => bodiesIn('\n', 'a.txt'), /found no bodies/);
});

test('the items of a JSON array are the bodies, however an editor has saved the file', async () => {
  await using directory = await temporaryFolder();
  const items = [{ question: 'één' }, 'two', [3]];
  const indented = JSON.stringify(items, undefined, 2);
  const fromWindows = `\uFEFF${indented.replaceAll('\n', '\r\n')}\r\n`;
  for (const content of [JSON.stringify(items), indented, fromWindows, Buffer.from(fromWindows, 'utf16le')]) {
    await writeFile(join(directory.path, 'a.json'), content);
    const context = { stdin: [Buffer.from('bodies: a.json')], host: { cwd: () => directory.path } };
    const { bodies } = await readProfile('-', context);
    assert.deepEqual(bodies, { texts: ['{"question":"één"}', '"two"', '[3]'], contentType: 'application/json' });
    assert.equal(describeBodies(bodies), 'sending 3 bodies; the first is: {"question":"één"}');
  }
  assert.deepEqual(bodiesIn('[{"id": 9007199254740993}, 1.0]', 'a.json').texts, ['{"id":9007199254740993}', '1.0']);
});

test('files with one body on each line are read by lines, whatever their names', () => {
  for (const [file, lines] of [
    ['a.json', ['{"a": 1}', '{"a": 2}']],
    ['a.json', ['[1, 2]', '[3]']],
    ['a.json', ['{"a": [1]}']],
    ['a.jsonl', ['[1, 2]']],
    ['a.csv', ['1,"Why, then?"', '2,a 5" disk']],
    ['a.csv', ['Ada,London', 'Grace,New York']],
    ['a.csv', ['Ada,London', 'Grace,St. Louis']],
    ['a.csv', ['Hello', 'How are you?']],
    ['a.tsv', ['1\t"Come in, she said.', '2\tSit down."']],
    ['a.txt', ['id,question', '1,"Why']],
  ]) {
    assert.deepEqual(bodiesIn(`${lines.join('\n')}\n`, file).texts, lines);
  }
});

test('a file whose lines are not its bodies gets an error that names the cause', () => {
  for (const [file, text, message] of [
    ['a.json', '[]', /found no bodies/],
    ['a.json', '[\n  1,\n]', /expected a JSON array: /],
    ['a.json', JSON.stringify(['a', 'é'.repeat(600_000)]), /item 2: found 1200002 bytes/],
    ['a.json', '{\n  "items": []\n}', /found one JSON value on 3 lines/],
    ['a.txt', '[\n  1\n]', /an array in a file whose name ends in \.json/],
  ]) {
    assert.throws(() => bodiesIn(text, file), message);
  }
});

test('a run says that the lines of a table are sent as they are', () => {
  const describe = (file: string) => describeBodies(bodiesIn('id,question\r\n1,Why?\r\n', file));
  assert.equal(describe('a.txt'), 'sending 2 bodies; the first is: id,question');
  for (const file of ['a.csv', 'a.TSV']) assert.match(describe(file), /^each line .* even a header.*: id,question$/);
});
