/** A client that openapi-generator 5.0.0-beta2 has made for Python works as it is. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { startCluster, stopCluster } from '../../cluster.ts';

const run = promisify(execFile);

/** This generator is older than OpenAPI 3.1, so it gets the version number and the notation for null of 3.0. */
function asVersion30(text: string): string {
  const document = JSON.parse(text, (_name, part) =>
    Array.isArray(part?.type) ? { ...part, type: part.type[0], nullable: true } : part,
  );
  return JSON.stringify({ ...document, openapi: '3.0.3' });
}

test('it reads the first screen, opens a room with a slash, sends by the outbox and resumes', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: cwd } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(
    await startCluster({ dataDir: join(cwd, 'data'), nodes: 1, single: true }),
    stopCluster,
  );
  const document = await fetch(`${cluster.gateway}/mobile/v1/openapi.json`);
  await writeFile(join(cwd, 'openapi.json'), asVersion30(await document.text()));
  // Its validation rejects the keywords that 3.1 has added.
  const options = ['generate', '-g', 'python', '-i', 'openapi.json', '-o', 'client', '--skip-validate-spec'];
  await run('openapi-generator', options, { cwd, env: { ...process.env, JAVA_OPTS: '-XX:TieredStopAtLevel=1' } });

  const scope = 'messages:read:rooms/* messages:post:rooms/*';
  const tokens = await Promise.all(['ada', 'bob'].map((user) => tokenOf(cluster.dataDir, user, { scope })));
  const program = [join(import.meta.dirname, 'phone.py'), cluster.gateway, ...tokens];
  const { stdout } = await run('/usr/bin/python3', program, { env: { PYTHONPATH: join(cwd, 'client') } });
  assert.deepEqual(JSON.parse(stdout), {
    screen: [['rooms/r01', 'two', 2]],
    page: ['one', 'two'],
    duplicates: [true, false],
    resumed: ['three'],
    erased: [],
  });
});
