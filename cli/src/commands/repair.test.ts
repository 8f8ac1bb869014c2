import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CommandOptions, fakeGateway, runCommand, sendJson } from './command.fixture.ts';
import { waitForRepair } from './repair-wait.ts';

const origin = 'cd'.repeat(16);
const sound = {
  origin,
  state: 'sound',
  size: 9,
  checked: 9,
  damaged: 0,
  mended: 0,
  treeNodes: 0,
  left: [],
  fork: null,
  setAside: null,
};
const range = {
  firstSeq: 3,
  endSeq: 5,
  damage: 'It is missing.',
  why: 'It would be fetched from a peer that has it.',
};
const corrupted = { ...sound, state: 'damaged', damaged: 1, left: [range] };
const mended = { ...sound, state: 'mended', damaged: 1, mended: 1 };
const fork = { seq: 4, own: '01'.repeat(32), other: '02'.repeat(32), peer: 'node-2' };

/** Runs `repair node-1` against a fake gateway whose dry run returns `plan`, and whose repair returns `outcome`. */
async function repair(plan: object, outcome: object, args: readonly string[], options: CommandOptions = {}) {
  const calls: unknown[] = [];
  await using gateway = await fakeGateway(({ body }, response) => {
    const { variables } = body as { variables: { dryRun: boolean } };
    calls.push(variables);
    const { dryRun } = variables;
    const report = { node: 'node-1', dryRun, complete: true, indexes: 0, origins: [dryRun ? plan : outcome] };
    sendJson(response, 200, { data: { repair: report } });
  });
  const result = await runCommand(['repair', 'node-1', ...args, ...gateway.target], options);
  return { ...result, calls };
}

test('shows the planned repairs, asks for confirmation, and repairs', async () => {
  const { code, stdout, stderr, calls } = await repair(corrupted, mended, [], { isTerminal: true, stdin: ['y', '\n'] });
  assert.equal(code, 0);
  assert.deepEqual(calls, [
    { node: 'node-1', dryRun: true },
    { node: 'node-1', dryRun: false },
  ]);
  assert.equal(
    stderr,
    `node-1: 1 corrupted range would be repaired

origin                            state    checked  damaged  repaired  tree nodes
${origin}  damaged  9 of 9   1        0         0

${origin}:
  entries 3 to 4: It is missing. It would be fetched from a peer that has it.

Repair node-1 now? [y/N] `,
  );
  assert.match(stdout, /^node-1: 1 of 1 corrupted range repaired\n/);
});

test('changes nothing without confirmation', async () => {
  for (const stdin of [['n\n'], ['\n'], [], ['yesterday\n']]) {
    const { code, stderr, calls } = await repair(corrupted, mended, [], { isTerminal: true, stdin });
    assert.equal(code, 1);
    assert.match(stderr, /nothing was changed/);
    assert.deepEqual(calls, [{ node: 'node-1', dryRun: true }]);
  }
});

test('does not ask for confirmation if there is no corruption', async () => {
  const { code, stdout, calls } = await repair(sound, sound, [], { isTerminal: true });
  assert.deepEqual([code, stdout, calls.length], [0, 'node-1: no corruption found\n', 1]);
});

test('without a terminal or --yes, fails and names the missing flags', async () => {
  const { code, stderr, calls } = await repair(corrupted, mended, []);
  assert.deepEqual([code, calls], [64, []]);
  assert.match(stderr, /not a terminal; add --yes to repair, or --dry-run/);
});

test('--yes skips the confirmation, --dry-run changes nothing, --json prints the report', async () => {
  const flags = ['--origin', origin, '--from', 'node-3'];
  const done = await repair(corrupted, mended, ['--yes', '--json', ...flags]);
  assert.deepEqual([done.code, done.calls], [0, [{ node: 'node-1', origin, from: 'node-3', dryRun: false }]]);
  assert.deepEqual(JSON.parse(done.stdout).origins, [mended]);
  const dryRun = await repair(corrupted, mended, ['--dry-run']);
  assert.deepEqual([dryRun.code, dryRun.calls], [1, [{ node: 'node-1', dryRun: true }]]);
  assert.match(dryRun.stdout, /would be repaired/);
});

test('a fork is shown with the commands that resolve it, without a question', async () => {
  const forked = { ...sound, state: 'forked', fork };
  const { code, stdout, calls } = await repair(forked, forked, [], { isTerminal: true, stdin: ['y\n'] });
  assert.deepEqual([code, calls.length], [1, 1]);
  assert.match(stdout, /^node-1: 1 log is forked and not changed\n/);
  assert.match(stdout, new RegExp(`${origin} has two signed histories from entry 4:\n  here  01.*\n  node-2  02`));
  assert.match(
    stdout,
    /Decide which one stays(?:.|\n)*repair NODE --adopt node-1\n(?:.|\n)*grapevine repair node-1 --adopt node-2/,
  );
});

test('--adopt shows the fork, asks for confirmation, and prints what was set aside and where', async () => {
  const forked = { ...sound, state: 'forked', fork };
  const setAside = {
    peer: 'node-2',
    folder: 'set-aside/x',
    firstSeq: 4,
    endSeq: 7,
    messages: [{ seq: 4, id: fork.own, topic: 'news', author: 'ann\u001b[2J' }],
    rewritten: { revocations: 1, erasures: 2 },
  };
  const adopted = { ...sound, state: 'adopted', fork, setAside };
  const confirmed = { isTerminal: true, stdin: ['y\n'] };
  const { code, stdout, stderr, calls } = await repair(forked, adopted, ['--adopt', 'node-2'], confirmed);
  assert.equal(code, 0);
  assert.deepEqual(calls, [
    { node: 'node-1', adopt: 'node-2', dryRun: true },
    { node: 'node-1', adopt: 'node-2', dryRun: false },
  ]);
  assert.match(stderr, /Replace the forked history of node-1 by the one of node-2 now\? \[y\/N\] $/);
  assert.equal(
    stdout,
    `node-1: the history of 1 log was replaced

${origin} now has the history of node-2. node-1 had different entries 4 to 6; they are kept in its data directory, in set-aside/x:
  4  ${fork.own}  news  ann\\u001b[2J
  and 2 more
node-1 has written the revocations and erasures among them again, so they stay in force (revocations: 1, erasures: 2).
Repeat any changes of schemas and groups among them. See docs/operations/corruption-and-forks.md.
`,
  );
});

test('corruption that remains is printed with the reason, and the exit code is 1', async () => {
  const left = { ...corrupted, left: [{ ...range, endSeq: 4, why: 'Node node-2 does not have this segment.' }] };
  const { code, stdout } = await repair(corrupted, left, ['--yes']);
  assert.equal(code, 1);
  assert.match(
    stdout,
    /0 of 1 corrupted range repaired(?:.|\n)*entry 3: It is missing\. Node node-2 does not have this segment\./,
  );
});

test('a corrupted index is planned and repaired although all logs are sound', async () => {
  await using gateway = await fakeGateway(({ body }, response) => {
    const report = { node: 'node-1', dryRun: body.variables.dryRun, complete: true, indexes: 1, origins: [sound] };
    sendJson(response, 200, { data: { repair: report } });
  });
  const command = ['repair', 'node-1', ...gateway.target];
  const { code, stdout, stderr } = await runCommand(command, { isTerminal: true, stdin: ['y', '\n'] });
  assert.match(stderr, /node-1: 1 index would be repaired/);
  assert.match(stdout, /node-1: 1 index repaired/);
  assert.deepEqual([code, (await runCommand([...command, '--dry-run'])).code], [0, 1]);
});

/** Runs a repair whose requests get these responses, in order. */
async function longRepair(responses: object[], args = ['--yes'], options: CommandOptions = {}) {
  await using gateway = await fakeGateway(({ body }, response) => {
    const isRepair = body.query.startsWith('mutation');
    sendJson(response, 200, isRepair ? responses.shift() : { data: { cluster: { nodes: [] } } });
  });
  return await runCommand(['repair', 'node-1', ...args, ...gateway.target], options);
}

const refusal = { errors: [{ message: 'It is busy.', extensions: { code: 'REPAIR_UNDER_WAY' } }] };

function responseWith(complete: boolean, one: object) {
  return { data: { repair: { node: 'node-1', dryRun: false, complete, indexes: 0, origins: [one] } } };
}

test('shows the first findings of a long repair at once, and waits for its result', async () => {
  const partial = responseWith(false, corrupted);
  const { code, stdout } = await longRepair([partial, partial, responseWith(true, mended)]);
  assert.equal(code, 0);
  assert.deepEqual(stdout.match(/^node-1: .*/gm), [
    'node-1: 0 of 1 corrupted range repaired',
    'node-1: 1 of 1 corrupted range repaired',
  ]);
});

test('prints the partial report of a node of release 0.7.0, which refuses to be asked again', async () => {
  const { code, stdout } = await longRepair([responseWith(false, { ...sound, state: 'unfinished' }), refusal]);
  assert.equal(code, 1);
  assert.match(stdout, /^node-1: no corruption found so far/);
});

test('offers to wait for a running repair, during which the node refuses to make a plan', async () => {
  const answering = (answer: string, args: string[] = []) =>
    longRepair([refusal, responseWith(true, mended)], args, { isTerminal: true, stdin: [answer] });
  const accepted = await answering('y\n');
  assert.equal(accepted.code, 0);
  assert.match(accepted.stderr, /^node-1 is already running a repair/);
  const declined = await answering('n\n');
  assert.deepEqual([declined.code, declined.stdout], [1, '']);
  const adoption = await answering('y\n', ['--adopt', 'node-2']);
  assert.match(adoption.stderr, /It is busy/, 'no history is replaced without a plan');
});

test('repeats its request before it asks for the progress, because the node keeps a result only briefly', async () => {
  const calls: string[] = [];
  const graphql = async () => {
    calls.push('progress');
    return { cluster: { nodes: [] } };
  };
  const repeat = async () => {
    calls.push('repair');
    return responseWith(true, mended).data.repair;
  };
  await waitForRepair(responseWith(false, corrupted).data.repair, repeat, { graphql }, { write: () => {} });
  assert.deepEqual(calls, ['repair', 'progress']);
});
