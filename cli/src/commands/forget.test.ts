import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CommandOptions, fakeGateway, runCommand, sendJson, sendProblem } from './command.fixture.ts';

const origin = 'cd'.repeat(16);
const lost = { origin, held: 5, reported: 7 };

/** Runs `forget node-3` against a fake gateway. */
async function forget(report: object, args: readonly string[] = [], options: CommandOptions = {}) {
  const calls: unknown[] = [];
  await using gateway = await fakeGateway(({ body }, response) => {
    const { variables } = body as { variables: { dryRun: boolean } };
    calls.push(variables.dryRun);
    const { dryRun } = variables;
    const found = { node: 'node-3', origin, state: 'dead', dryRun, missing: [], unreached: [], ...report };
    sendJson(response, 200, { data: { forget: found } });
  });
  return { ...(await runCommand(['forget', 'node-3', ...args, ...gateway.target], options)), calls };
}

test('forgets a node without a question if the others have everything', async () => {
  const { code, stdout, calls } = await forget({ unreached: ['node-2'] });
  assert.deepEqual([code, calls], [0, [true, false]]);
  assert.equal(
    stdout,
    `node-3 is forgotten; other nodes have all messages that it reported
node-2 has not confirmed it yet, and learns of it from the others
`,
  );
});

test('shows what only the lost node had, and asks for confirmation', async () => {
  for (const [stdin, code, calls] of [
    ['y\n', 0, [true, false]],
    ['n\n', 1, [true]],
  ] as const) {
    const result = await forget({ missing: [lost] }, [], { isTerminal: true, stdin: [stdin] });
    assert.deepEqual([result.code, result.calls], [code, calls]);
    assert.match(result.stderr, /^Only node-3 had 2 messages, as far as the other nodes know:\n\norigin +entries\n/);
    assert.match(result.stderr, new RegExp(`${origin} +5 to 6\n(?:.|\n)*Forget node-3 anyway\\? \\[y/N\\] `));
  }
});

test('without a terminal, messages of the lost node need --yes', async () => {
  const refused = await forget({ missing: [lost] });
  assert.deepEqual([refused.code, refused.calls], [1, [true]]);
  assert.match(refused.stderr, /nothing was changed; add --yes/);
  const forced = await forget({ missing: [lost] }, ['--yes', '--json']);
  assert.deepEqual([forced.code, forced.calls, JSON.parse(forced.stdout).missing], [0, [false], [lost]]);
  const dryRun = await forget({}, ['--dry-run']);
  assert.deepEqual([dryRun.code, dryRun.calls], [0, [true]]);
  assert.match(dryRun.stdout, /^node-3 is dead and can be forgotten; /);
});

test('prints why the cluster refuses', async () => {
  await using alive = await fakeGateway((_request, response) =>
    sendProblem(response, 409, 'NODE_ALIVE', 'Node node-3 does not count as dead: it responds to node-1.'),
  );
  const refused = await runCommand(['forget', 'node-3', ...alive.target]);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /it responds to node-1\. .*Stop it first.*\[NODE_ALIVE\]/);
});
