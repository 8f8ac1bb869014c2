import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { runCommandLine } from './command-line.ts';
import { fakeGateway, sendJson } from './commands/command.fixture.ts';

/** Runs a command in a process with this standard output. */
async function run(args, stdout) {
  const written = [];
  const stderr = Object.assign(new EventEmitter(), { write: (text) => void written.push(text) });
  const argv = ['node', 'grapevine', ...args];
  const host = Object.assign(new EventEmitter(), { argv, env: {}, cwd: () => process.cwd(), stdout, stderr });
  return { code: await runCommandLine(host, { root: process.cwd() }), errors: written.join('') };
}

const failingWith = (code) =>
  new Writable({ write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })) });

test('a command fails if its output is lost, but not if its reader has left', async () => {
  assert.deepEqual(await run(['completion', 'bash'], failingWith('ENOSPC')), {
    code: 1,
    errors: 'grapevine: cannot write the output (ENOSPC).\n',
  });
  assert.deepEqual(await run(['completion', 'bash'], failingWith('EPIPE')), { code: 0, errors: '' });
});

test('messages ends without an error when its reader has left', async () => {
  const edges = [{ node: { author: 'ada', createdAt: 'noon', key: null, body: 'hi' } }];
  const pageInfo = { hasNextPage: true, endCursor: 'c', hasPreviousPage: false, startCursor: null };
  const data = { messages: { edges, pageInfo, consistencyToken: 'AQ' } };
  await using gateway = await fakeGateway((_request, response) => sendJson(response, 200, { data }));
  assert.deepEqual(await run(['messages', 'hello', ...gateway.target], failingWith('EPIPE')), { code: 0, errors: '' });
});

test('a terminal that reports no width shows tables', async () => {
  const items = [{ pattern: 'orders/*', version: 1, author: 'ada', at: 'noon' }];
  await using gateway = await fakeGateway((_request, response) => sendJson(response, 200, { items }));
  const shown = [];
  const terminal = { isTTY: true, columns: 0, hasColors: () => false, write: (text) => void shown.push(text) };
  await run(['schema', 'list', ...gateway.target], Object.assign(new EventEmitter(), terminal));
  assert.match(shown.join(''), /orders\/\* +1 +ada +noon/);
});
