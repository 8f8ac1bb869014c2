import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { noGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { checkoutProgram } from '../../bin/package/checkout-programs.ts';

const directory = mkdtempSync(join(tmpdir(), 'bff-mobile-'));
after(() => rmSync(directory, { recursive: true, force: true }));

writeFileSync(join(directory, 'edge.key'), 'e'.repeat(40));
writeFileSync(join(directory, 'cluster.key'), 'c'.repeat(40));

/** No node is there. The default may be a node of another cluster on this machine. */
const seeds = [`http://127.0.0.1:${await lastingPort()}`];

/** Starts the process with `options` as its section of the configuration. */
function start(name: string, bffMobile: Record<string, unknown>, edgeKey = 'edge.key'): ChildProcess {
  const file = join(directory, `${name}.yaml`);
  const secrets = { edgeKeyFile: join(directory, edgeKey), clusterKeyFile: join(directory, 'cluster.key') };
  writeFileSync(file, JSON.stringify({ secrets, bffMobile: { seeds, ...bffMobile } }));
  const main = checkoutProgram('bff-mobile/src/main');
  return spawn(process.execPath, [noGeneratedCode, main, '--config', file], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
}

async function failure(child: ChildProcess): Promise<string> {
  assert.ok(child.stderr !== null);
  const [output, [code]] = await Promise.all([text(child.stderr), once(child, 'exit')]);
  assert.equal(code, 1);
  return output;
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
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const [taken, wrong, keyless] = await Promise.all([
    failure(start('taken', { port })),
    failure(start('wrong', { prot: 1 })),
    failure(start('keyless', { port: 0 }, 'missing.key')),
  ]);
  server.close();
  assert.match(taken, new RegExp(`^bff-mobile: Port ${port} .* already in use.*GRAPEVINE_BFF_MOBILE__PORT.*\n$`));
  assert.match(wrong, /^bff-mobile: .*bffMobile\.prot: there is no such option \[CONFIG_INVALID\]\n$/);
  assert.match(keyless, /^bff-mobile: .*missing\.key.*\n$/);
});
