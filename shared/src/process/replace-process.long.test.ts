import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { constants } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';

const program = `
  import process from 'node:process';
  import { replaceProcess } from '${import.meta.resolve('./replace-process.js')}';
  replaceProcess(process, process.execPath, ['--print', '"replaced"'], {});
`;

test('a replaced process leaves the standard streams of its caller blocking', async () => {
  const script = '"$0" --input-type=module --eval "$1"; grep -h ^flags /proc/$$/fdinfo/[012]';
  const { stdout } = await promisify(execFile)('sh', ['-c', script, process.execPath, program]);
  const [output, ...flags] = stdout.trim().split('\n');
  assert.equal(output, 'replaced');
  const nonBlocking = flags.map((line) => Number.parseInt(line.replace('flags:', ''), 8) & constants.O_NONBLOCK);
  assert.deepEqual(nonBlocking, [0, 0, 0]);
});
