import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { root } from '../../../../tools/runner/test-files.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { maxWaitVariable, patientWaitMs } from '../../../fixtures/patient-wait.ts';
import { endWithThisProcess } from '../../../fixtures/started-processes.ts';
import { until } from '../../../fixtures/until.ts';

export const program = join(root, 'bin/grapevine.js');

/** Runs `grapevine gateway` with `args` on free ports, until the test ends. */
export async function startGateway(t: TestContext, cwd: string, args: string[], variables = {}) {
  const [port, adminPort] = [await lastingPort(), await lastingPort()];
  const env = {
    PATH: process.env['PATH'],
    GRAPEVINE_GATEWAY__ADMIN_PORT: `${adminPort}`,
    GRAPEVINE_GATEWAY__WORKERS: '1',
  };
  const child = spawn(process.execPath, [program, 'gateway', ...args, '--host', '127.0.0.1', '--port', `${port}`], {
    cwd,
    env: { ...env, [maxWaitVariable]: `${patientWaitMs}`, ...variables },
  });
  endWithThisProcess(child, 'SIGTERM');
  t.after(() => child.kill() && once(child, 'exit'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  await until('it is ready', () => child.exitCode !== null || /"admin":\d+/.test(output), 120_000);
  assert.equal(child.exitCode, null, output);
  return { port, url: `http://127.0.0.1:${port}`, adminUrl: `http://127.0.0.1:${adminPort}` };
}
