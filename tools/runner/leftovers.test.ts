import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../test/fixtures/temporary-folder.ts';
import { root } from './test-files.ts';
import { TestProcess } from './test-process.ts';

const imports = `import { test } from 'node:test'; import { once } from 'node:events'; import dgram from 'node:dgram'; \
import fs from 'node:fs/promises'; import http from 'node:http'; import net from 'node:net'; \
import { setTimeout as delay } from 'node:timers/promises'; \
const listen = async (server) => (await once(server.listen(0, '127.0.0.1'), 'listening'), server);`;

/** Runs a file with one test, whose `lines` begin in line 2, and returns its failures. */
async function failuresOf(lines: readonly string[], timeoutMs: number, closingMs?: number): Promise<string> {
  await using folder = await temporaryFolder();
  const file = join(folder.path, 'file.mjs');
  await writeFile(file, [`${imports} test('a', async () => {`, ...lines, '});'].join('\n'));
  using worker = new TestProcess();
  return (await worker.run(file, timeoutMs, closingMs)).failures.join('\n');
}

test('a file fails with everything that it leaves open, and the line that opened each', async () => {
  const leaks = [
    ['an interval of 1000 ms', 'setInterval(() => {}, 1_000).unref();'],
    ['a timeout of 2147483647 ms', 'setTimeout(() => {}, 2 ** 31 - 1).unref();'],
    ['a timeout of 60000 ms', `const poll = () => setTimeout(() => fs.stat('.').then(poll), 60_000).unref(); poll();`],
    ['a timeout of 70000 ms', 'const timer = setTimeout(() => timer.refresh(), 70_000).unref();'],
    ['a timeout of 80000 ms', '(async () => { for (;;) await delay(80_000, 0, { ref: false }); })();'],
    ['a UDP socket', `dgram.createSocket('udp4').bind(0, '127.0.0.1').unref();`],
    [
      'a connection',
      `net.connect((await listen(net.createServer((s) => s.unref()).unref())).address().port, '127.0.0.1').unref();`,
    ],
  ];
  // More than are recorded before the closed ones are forgotten.
  const many = 'for (let i = 0; i < 300; i++) clearTimeout(setTimeout(() => {}, 1));';
  const failures = await failuresOf([...leaks.map(([, code]) => code), many], 120_000, 100);
  assert.match(failures, /^✖ \S+file\.mjs\n {2}left open:\n/);
  for (const [i, [what]] of leaks.entries()) assert.match(failures, new RegExp(`${what} at \\S+file.mjs:${i + 2}\\b`));
  assert.match(failures, /a listening server at \S+file\.mjs:1 /);
});

test('what ends by itself is no leak, nor is the lock of a port', async () => {
  const lines = [
    'AbortSignal.timeout(3_600_000);',
    'setTimeout(() => setTimeout(() => {}, 3_600_000).unref(), 3_600_000).unref();',
    'let ticks = 0; const interval = setInterval(() => ++ticks === 5 && clearInterval(interval), 20).unref();',
    `await (await import('${join(root, 'test/fixtures/lasting-port.ts')}')).lastingPort();`,
    // The pool cannot see that the server has closed this connection, because the body is not read.
    'const server = await listen(http.createServer((_, response) => response.end(Buffer.alloc(8e6))));',
    `globalThis.response = await fetch('http://127.0.0.1:' + server.address().port);`,
    'server.close().closeAllConnections();',
  ];
  assert.equal(await failuresOf(lines, 120_000), '');
});

test('a file that hangs is reported with what it has open', async () => {
  const named = /did not end within .*\n {2}an interval of 1000 ms at \S+file\.mjs:2\b/;
  let failures = '';
  // On a busy machine, the time can be over before the test has begun.
  for (let timeoutMs = 500; timeoutMs < 120_000 && !named.test(failures); timeoutMs *= 3) {
    failures = await failuresOf(['setInterval(() => {}, 1_000);'], timeoutMs);
  }
  assert.match(failures, named);
});
