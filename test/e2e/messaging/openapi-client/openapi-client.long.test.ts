import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { after, before, test } from 'node:test';
import openapiTS, { astToString } from 'openapi-typescript';
import ts from 'typescript';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { type Client, clientProgram } from './client-program.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let connectClient: (gateway: string, token: string) => Client;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 2, single: true }), stopCluster);
  const program = await writeProgram();
  assert.deepEqual(compile(program), []);
  ({ connect: connectClient } = (await import(program)) as { connect: typeof connectClient });
});

/**
 * Generates types from the document that the cluster serves, beside a program that uses them; returns the program's
 * path.
 */
async function writeProgram(): Promise<string> {
  // Below the project, where the program finds the packages that it imports.
  const output = resolve(import.meta.dirname, '../../../output');
  await mkdir(output, { recursive: true });
  const directory = await mkdtemp(join(output, 'openapi-client-'));
  resources.defer(() => rm(directory, { recursive: true }));
  const response = await fetch(`${cluster.gateway}/mobile/v1/openapi.json`);
  await writeFile(join(directory, 'api.d.ts'), astToString(await openapiTS(await response.text())));
  await writeFile(join(directory, 'program.ts'), clientProgram);
  return join(directory, 'program.ts');
}

/** Returns what the compiler reports. */
function compile(program: string): string[] {
  const options: ts.CompilerOptions = {
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.NodeNext,
    lib: ['lib.esnext.d.ts', 'lib.dom.d.ts', 'lib.dom.iterable.d.ts'],
    types: [],
    noEmit: true,
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    noPropertyAccessFromIndexSignature: true,
    allowImportingTsExtensions: true,
  };
  const diagnostics = ts.getPreEmitDiagnostics(ts.createProgram([program], options));
  return diagnostics.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
}

test('a client with generated types publishes, reads its own write, and learns the code of an error', async () => {
  const client = connectClient(cluster.gateway, cluster.tokens.mobile);
  const { id, token } = await client.publish({ body: '4 crates', headers: { language: 'en' } }, 'typed');
  const { next, messages, language } = await client.read(token);
  assert.deepEqual([next, messages.map((message) => message.id), language], [null, [id], 'en']);
  assert.equal(await client.deliver(['a', 'b']), 2);
  assert.deepEqual(await client.errorFor('f'.repeat(64)), { code: 'NOT_FOUND', status: 404 });
  const stranger = connectClient(cluster.gateway, 'no token');
  await assert.rejects(stranger.publish({ body: 'x' }, 'x'), /UNAUTHENTICATED/);
});

test('when the connection is lost before the response, the client fails and can send the same again', async () => {
  const gateway = Number(new URL(cluster.gateway).port);
  let isBroken = true;
  const relay = createServer((downstream) => {
    const upstream = connect(gateway, '127.0.0.1');
    downstream.on('error', () => upstream.destroy());
    upstream.on('error', () => downstream.destroy());
    downstream.pipe(upstream);
    if (!isBroken) return void upstream.pipe(downstream);
    isBroken = false;
    upstream.once('data', () => {
      downstream.destroy();
      upstream.destroy();
    });
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const url = `http://127.0.0.1:${(relay.address() as AddressInfo).port}`;
  const client = connectClient(url, cluster.tokens.mobile);
  await assert.rejects(client.publish({ body: 'once' }, 'lost'), TypeError);
  const { id, token } = await client.publish({ body: 'once' }, 'lost');
  const { messages } = await client.read(token);
  assert.deepEqual(
    messages.filter(({ body }) => body === 'once').map((message) => message.id),
    [id],
  );
  relay.close();
});
