/**
 * Every kind of caller asks for everything, in every way, and gets what the model says. The rows for work queues run in
 * a file of their own, so that both files can run at the same time.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Audit } from '@grapevine/client/audit.ts';
import { Grapevine } from '@grapevine/client/connect.ts';
import { JobHandle } from '@grapevine/client/queues/job-handle.ts';
import { Queue } from '@grapevine/client/queues/queue.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { buildProgram } from '../../../../cli/src/program.ts';
import { checkPermissions } from './check-permissions.ts';
import { Matrix } from './matrix.ts';
import { internalOperations, otherRows, rows } from './rows/all-rows.ts';

/** Methods that call no server, or only through other methods. */
const localMethods = [
  /^(constructor|transports|session|watch\w+|reconnect|renewToken|close|audit|queue|expirations|eraseTopic)$/,
  /^(queue\.job|job\.updates)$/,
];
const isLocal = (method) => localMethods.some((pattern) => pattern.test(method));

/**
 * Commands whose requests are those of other entries, many times. test/e2e/operations/operators runs `load` as an end
 * user.
 */
const compositeCommands = ['load'];

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let matrix: Matrix;
before(async () => {
  matrix = await Matrix.start(resources);
});

const entriesOf = (api) => matrix.ways.filter((way) => way.api === api).flatMap((way) => [...way.entries.keys()]);
const distinct = (names) => [...new Set(names)].sort();

test('every operation of the nodes, and every entry of every API, is in a row', () => {
  const inRows = rows.flatMap((row) => row.operations);
  assert.deepEqual(distinct([...inRows, ...Object.keys(internalOperations)]), distinct(Object.keys(operations)));
  for (const api of distinct(matrix.ways.map((way) => way.api))) {
    assert.deepEqual(distinct(rows.flatMap((row) => row.entries[api]?.split(', ') ?? [])), distinct(entriesOf(api)));
  }
});

test('the ways have every method of the library, and every command that takes a token', () => {
  const classes = { '': Grapevine, 'audit.': Audit, 'queue.': Queue, 'job.': JobHandle };
  const methods = Object.entries(classes).flatMap(([prefix, { prototype }]) =>
    Object.getOwnPropertyNames(prototype).map((name) => (name === 'constructor' ? name : prefix + name)),
  );
  assert.deepEqual(distinct(methods.filter((name) => !isLocal(name))), distinct(entriesOf('library')));

  const output = { colour: false, write: () => {} };
  const namesIn = ({ commands }, prefix = '') =>
    commands.flatMap((command) => [
      ...(command.options.some(({ long }) => long === '--token') ? [prefix + command.name()] : []),
      ...namesIn(command, `${command.name()} `),
    ]);
  const program = buildProgram({ root: '.', host: process, stdout: output, stderr: output }, () => {});
  const inWays = entriesOf('command').map((name) => name.split(' --')[0]);
  assert.deepEqual(distinct(namesIn(program)), distinct([...inWays, ...compositeCommands]));
});

for (const row of otherRows) test(row.name, async (context) => context.diagnostic(await checkPermissions(matrix, row)));
