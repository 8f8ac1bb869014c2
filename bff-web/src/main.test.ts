import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { noGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { checkoutProgram } from '../../bin/package/checkout-programs.ts';

const directory = mkdtempSync(join(tmpdir(), 'bff-web-'));
after(() => rmSync(directory, { recursive: true, force: true }));

/** No node is there. The default may be a node of another cluster on this machine. */
const seeds = [`http://127.0.0.1:${await lastingPort()}`];

/** Starts the process with this section of the configuration. */
function start(name: string, bffWeb: Record<string, unknown>, edgeKey = 'edge.key'): ChildProcess {
  writeFileSync(join(directory, 'edge.key'), 'e'.repeat(40));
  writeFileSync(join(directory, 'cluster.key'), 'c'.repeat(40));
  const file = join(directory, `${name}.yaml`);
  const secrets = { edgeKeyFile: join(directory, edgeKey), clusterKeyFile: join(directory, 'cluster.key') };
  writeFileSync(file, JSON.stringify({ secrets, bffWeb: { seeds, ...bffWeb } }));
  const main = checkoutProgram('bff-web/src/main');
  return spawn(process.execPath, [noGeneratedCode, main, '--config', file], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
}

test('reports to its supervisor when it listens, handles requests, and stops on SIGTERM', async () => {
  const child = start('good', { port: 0 });
  const [message] = (await once(child, 'message')) as [{ type: string; ports: { http: number } }];
  assert.equal(message.type, 'ready');
  assert.equal((await fetch(`http://127.0.0.1:${message.ports.http}/healthz`)).status, 200);
  child.kill('SIGTERM');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});

test('prints one line with the reason if it cannot start', async () => {
  const child = start('keyless', { port: 0 }, 'missing.key');
  assert.ok(child.stderr !== null);
  const [output, exit] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  assert.deepEqual(exit, [1, null]);
  assert.match(output, /^bff-web: .*missing\.key.*\n$/);
});
