/** Runs the programs of the manual with the permissions that their readers would give them. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import process from 'node:process';
import { promisify } from 'node:util';
import { root } from '../../tools/runner/test-files.ts';
import { manualText } from '../fixtures/code-blocks.ts';
import { tokenOf } from './auth/revocation/credentials.ts';
import type { Cluster } from './cluster.ts';

export interface Recipe {
  readonly code: string;
  /** The `text` block that follows the code, if one does. */
  readonly output: string | undefined;
}

/** Returns the `js` blocks of a page or section that name their scopes. */
export function recipesIn(address: string): Recipe[] {
  const blocks = manualText(address).matchAll(/```js\n(.*?)```(?:\s+```text\n(.*?)```)?/gs);
  return [...blocks]
    .map(([, code = '', output]) => ({ code, output }))
    .filter(({ code }) => code.includes('// Scopes: '));
}

/**
 * Runs a program to its end, and returns what it has printed. After a comment `// Scopes: messages:post:rooms/*`, the
 * variable in `token: process.env.ADA` gets a token of `ada` with just these scopes. `signal` kills the program.
 */
export async function runRecipe(
  cluster: Cluster,
  code: string,
  variables: Readonly<Record<string, string>> = {},
  signal?: AbortSignal,
): Promise<string> {
  const env: NodeJS.ProcessEnv = { ...process.env, ...variables, GATEWAY: cluster.gateway };
  const credentials = [...code.matchAll(/\/\/ Scopes: (.*)\n.*token: process\.env\.(\w+)/g)];
  assert.equal(credentials.length, code.split('connect(').length - 1, 'each client names its scopes');
  for (const [, scope, name = ''] of credentials)
    env[name] = await tokenOf(cluster.dataDir, name.toLowerCase(), { scope });
  // Users install the package. Here, the sources take its place.
  const program = ['--input-type=module', '--eval', code.replace('grapevine/client', '@grapevine/client/connect.ts')];
  const options = { cwd: root, env, timeout: 240_000, killSignal: 'SIGKILL', signal } as const;
  return (await promisify(execFile)(process.execPath, program, options)).stdout;
}
