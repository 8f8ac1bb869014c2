import assert from 'node:assert/strict';
import { test } from 'node:test';
import { measure } from './harness.ts';
import { reportPage, resultsDocument, updatedDocument } from './report-page.ts';

const machine = { node: 'v1', platform: 'linux', arch: 'x64', cpus: 2, model: 'A <fast> one' };
const at = '2026-01-02T03:04:05.000Z';

async function reports() {
  return measure(
    {
      name: 'tree',
      title: 'leaves & nodes',
      figures: [{ unit: 'ms', better: 'lower', targets: [{ against: 'rival', must: 3, aim: 5 }] }],
      rounds: 1,
      prepare: async () => ({
        contenders: [
          { name: 'ours', run: async () => [10] },
          { name: 'rival', run: async () => [25] },
        ],
      }),
    },
    () => {},
  );
}

test('the page is self-contained and shows all results, including missed targets', async () => {
  const page = reportPage(await reports(), machine, at);
  assert.doesNotMatch(page, /https?:|<script|src=/);
  for (const part of ['leaves &amp; nodes', 'A &lt;fast&gt; one', '25 ms', '2.50×', 'must 3×, aim 5×: missed', at]) {
    assert.ok(page.includes(part), part);
  }
});

test('the document has a row for each rival, with the command that repeats the measurement', async () => {
  const document = resultsDocument(await reports(), machine, at);
  const row = '| leaves & nodes (lower is better) | 10 ms (10–10) | rival: 25 ms | 2.50× | `npm run bench -- tree` |';
  assert.ok(document.split('\n').includes(row), document);
});

test('the document leaves out comparisons with earlier releases', async () => {
  const [tree] = await reports();
  const [ours, rival] = tree.contenders;
  const release = { ...rival, name: 'release 0.7.0' };
  const documentOf = (...contenders) => resultsDocument([{ ...tree, contenders }], machine, at);
  assert.equal(documentOf(ours, release, rival), documentOf(ours, rival));
  assert.equal(documentOf(ours, release), resultsDocument([], machine, at));
});

test('new rows of one benchmark replace its old ones, and leave those of others', async () => {
  const [tree] = await reports();
  const old = resultsDocument([{ ...tree, name: 'append' }, tree, { ...tree, name: 'visible' }], machine, at);
  const slower = { ...tree, contenders: tree.contenders.map((one) => ({ ...one, median: 2 * one.median })) };
  const later = '2026-02-03T00:00:00.000Z';
  const updated = updatedDocument(old, [slower], machine, later);
  const note = 'The rows of `npm run bench -- tree` are from 2026-02-03: ';
  assert.deepEqual(
    updated.split('\n').filter((line) => !line.startsWith(note)),
    old
      .split('\n')
      .map((line) => (line.includes('-- tree') ? line.replace('| 10 ms', '| 20 ms').replace('25 ms', '50 ms') : line)),
  );
  assert.equal(updatedDocument(updated, [slower], machine, later), updated);
});

test('rows say whether they are from a quick run, and either kind replaces the other', async () => {
  const [tree] = await reports();
  const complete = updatedDocument(resultsDocument([tree], machine, at), [tree], machine, at);
  const quick = updatedDocument(complete, [{ ...tree, isQuick: true }], machine, at);
  assert.equal(quick, complete.replaceAll('-- tree`', '-- tree --quick`'));
  assert.equal(updatedDocument(quick, [tree], machine, at), complete);
});
