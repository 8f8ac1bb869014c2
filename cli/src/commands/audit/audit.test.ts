import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Origin } from '@grapevine/shared/verifier/origin.fixture.ts';
import { temporaryFolder } from '../../../../test/fixtures/temporary-folder.ts';
import { fakeGateway, runCommand, sendJson, sendProblem } from '../command.fixture.ts';

const origin = new Origin(1);

test('has an exit code and a line for each outcome, and writes repeated evidence once', async () => {
  await using directory = await temporaryFolder();
  let heads = {};
  await using gateway = await fakeGateway(({ path }, response) => {
    const node = path.split('/')[5];
    const nodes = ['a', 'b'].map((name) => ({ name, origin: origin.id, state: 'alive' }));
    if (path === '/web/graphql') sendProblem(response, 404, 'NOT_FOUND', 'No statements.');
    else if (path.includes('/proof')) sendProblem(response, 410, 'PRUNED', 'Too old.');
    else if (node === undefined) sendJson(response, 200, { items: nodes });
    else if (heads[node] === undefined) sendProblem(response, 503, 'UNAVAILABLE', 'Could not reach \u001b[2Jit.');
    else sendJson(response, 200, { items: heads[node], next: null });
  });
  const state = join(directory.path, 'state.json');
  const [head, other] = [origin.head(2), origin.head(2, origin.leaves.toReversed())];
  const runs = [
    [
      { a: [head], b: [head] },
      0,
      /^passed: the heads that were shown .* \(nodes: 2, logs: 1, entries: 2\)\n.*\nNot checked for a, b: /,
    ],
    [{ a: [origin.head(3)], b: [origin.head(3)] }, 4, /^pruned: .*\n {2}pruned: log (\w+) .* --accept \1\n/],
    [{ a: [head], b: [] }, 3, /^behind: .*\n {2}behind: b lacks 2 of the entries/],
    [{ a: [head] }, 2, /^incomplete: .*\n {2}unreachable: b: Could not reach [ -~]+\nNot checked for a: /],
    [{ a: [head], b: [other] }, 1, /^failed: .*\n {2}forked: log \w+ differs .* between b and a\nEvidence: /],
    [{ a: [head], b: [other] }, 1, /^failed: /],
    [{ a: [], b: [] }, 1, /^failed: .*\n {2}lost: log \w+ had 2 entries, and the nodes show 0\n/],
  ];
  for (const [shown, expectedCode, text] of runs) {
    heads = shown;
    const { code, stdout } = await runCommand(['audit', '--allow-unsigned', '--state', state, ...gateway.target]);
    assert.match(stdout, text);
    assert.equal(code, expectedCode, stdout);
  }
  assert.equal((await readdir(`${state}.evidence`)).length, 2);
});
