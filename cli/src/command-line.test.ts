import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { runCommandLine } from './command-line.ts';

/** Runs a command in a process with this standard output. */
async function run(args, stdout) {
  let errors = '';
  const stderr = Object.assign(new EventEmitter(), { write: (text) => void (errors += text) });
  const argv = ['node', 'grapevine', ...args];
  const host = Object.assign(new EventEmitter(), { argv, env: {}, cwd: () => process.cwd(), stdout, stderr });
  return { code: await runCommandLine(host, { root: process.cwd() }), errors };
}

test('a command fails if its output is lost, but not if its reader has left', async () => {
  const failingWith = (code) =>
    new Writable({ write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })) });
  assert.deepEqual(await run(['completion', 'bash'], failingWith('ENOSPC')), {
    code: 1,
    errors: 'grapevine: cannot write the output (ENOSPC).\n',
  });
  assert.deepEqual(await run(['completion', 'bash'], failingWith('EPIPE')), { code: 0, errors: '' });
});
